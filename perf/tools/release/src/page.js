// Prints the npm packages whose code is in the page, as JSON. It runs in the page's folder, and writes no file.
import { readFileSync } from 'node:fs';
import { build } from 'vite';

const fileName = 'licences.json';
const { output } = await build({ logLevel: 'error', build: { write: false, license: { fileName } } });
const locked = Object.entries(JSON.parse(readFileSync('package-lock.json')).packages);
const packages = JSON.parse(output.find((file) => file.fileName === fileName).source).map((found) => {
  const [, entry] = locked.find(([path, { version }]) => path.endsWith(`node_modules/${found.name}`) && version === found.version) ?? [];
  const hash = entry?.integrity?.match(/^sha512-(.+)/)?.[1];
  return { ...found, sha512: hash && Buffer.from(hash, 'base64').toString('hex') };
});
console.log(JSON.stringify(packages));
