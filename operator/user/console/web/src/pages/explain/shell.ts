// Splits a pasted command into words, as bash or the cmd of Windows would. It expands nothing: `$TOKEN` stays as it is. [pure]

/** The words of the first command. `undefined` if a quote does not end. */
export function words(command: string): string[] | undefined {
  const text = command.replace(/\r\n/g, '\n').trim();
  // A caret before a quote or at the end of a line means nothing in bash, unless it is inside single quotes.
  const isCmd = /^[^']*?(\s\^"|\s\^\n)/.test(text);
  return isCmd ? windowsWords(withoutCarets(text)) : posixWords(text);
}

const PIECE = /\\\n|\\([^])|'([^']*)'|\$'((?:[^'\\]|\\[^])*)'|\$?"((?:[^"\\]|\\[^])*)"|(\$?['"])|([^])/gu;

function posixWords(text: string): string[] | undefined {
  const found: string[] = [];
  let word: string | undefined;
  // Documentation often has spaces after the backslash that continues a line.
  for (const [piece, escaped, single, ansi, double, open, plain] of text.replace(/ \\[ \t]+\n/g, ' \\\n').matchAll(PIECE)) {
    if (open) return undefined;
    if (piece === '\\\n') continue;
    if (plain === '#' && word === undefined) break;
    if (plain && '|;>'.includes(plain)) {
      // The 2 of `2>&1` is not an argument.
      if (plain === '>' && /^\d$/.test(word ?? '')) word = undefined;
      break;
    }
    if (plain && /\s/.test(plain)) {
      if (word === '&&' || word === '&') return found;
      if (word !== undefined) found.push(word);
      word = undefined;
      continue;
    }
    const quoted = ansi === undefined ? double?.replace(/\\\n|\\([$`"\\])/g, '$1') : ansiText(ansi);
    word = (word ?? '') + (escaped ?? single ?? quoted ?? plain);
  }
  return word === undefined || word === '&' ? found : [...found, word];
}

const ESCAPES: Record<string, string> = {
  a: '\x07',
  b: '\b',
  e: '\x1b',
  f: '\f',
  n: '\n',
  r: '\r',
  t: '\t',
  v: '\v',
  '\\': '\\',
  "'": "'",
  '"': '"',
  '?': '?',
};

/** The content of `$'...'`. Its hexadecimal and octal escapes are bytes of UTF-8. */
function ansiText(text: string): string {
  const escape = /((?:\\x[\da-fA-F]{1,2}|\\[0-7]{1,3})+)|\\(?:u([\da-fA-F]{1,4})|U([\da-fA-F]{1,8})|([^]))/g;
  return text.replace(escape, (all, bytes?: string, short?: string, long?: string, letter?: string) => {
    if (letter) return ESCAPES[letter] ?? all;
    if (!bytes) return String.fromCodePoint(Math.min(parseInt(short ?? long ?? '', 16), 0x10ffff));
    const codes = bytes.split('\\').slice(1);
    return new TextDecoder().decode(
      Uint8Array.from(codes, (code) => (code.startsWith('x') ? parseInt(code.slice(1), 16) : parseInt(code, 8))),
    );
  });
}

/** The pass of cmd itself: outside plain quotes, a caret escapes the next character, and skips a line break before it. */
function withoutCarets(text: string): string {
  return text.replace(/\^\n?([^])|"[^"\n]*"/g, (all, escaped?: string) => escaped ?? all);
}

/** The pass of the C runtime. Chrome doubles each backslash, also where the runtime would keep both. */
function windowsWords(text: string): string[] | undefined {
  const found: string[] = [];
  let word: string | undefined;
  let quoted = false;
  for (const [piece] of text.matchAll(/\\[\\"]|[^]/gu)) {
    if (!quoted && (piece === '&' || piece === '|')) break;
    if (!quoted && /\s/.test(piece)) {
      if (word !== undefined) found.push(word);
      word = undefined;
    } else if (piece === '"') [quoted, word] = [!quoted, word ?? ''];
    else word = (word ?? '') + piece.replace(/^\\(?=.)/, '');
  }
  if (quoted) return undefined;
  return word === undefined ? found : [...found, word];
}
