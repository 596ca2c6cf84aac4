// Saves beside other writers of the same objects.
import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import type { Document, Preview, Saved } from '../../src/api/types';
import { kubectl, patch, run } from './support/kubectl';
import { documentOf, newRoute, operator, route } from './support/users';

const save = (...edits: object[]) => operator.json<Saved>('/save', { edits });
const field = (name: string, path: string) => kubectl(`get httproute ${name} -n shop -o jsonpath={${path}}`);
const withHost = ({ object, yaml, version }: Document, host: string) => ({
  object,
  version,
  yaml: yaml.replace(`${object.name}.test`, host),
});

suite('edits', () => {
  test('an edit with kubectl is a conflict, and stays', async () => {
    await save(newRoute('contested'));
    const opened = await documentOf(route('contested'));
    await patch('httproute contested -n shop', { spec: { hostnames: ['kubectl.test'] } });
    for (const edit of [withHost(opened, 'console.test'), { ...opened, yaml: null }, newRoute('contested')]) {
      const { saved, conflicts } = await save(edit);
      assert.deepEqual(saved, []);
      assert.match(conflicts[0]?.current?.yaml ?? '', /kubectl\.test/);
    }
    assert.equal(await field('contested', '.spec.hostnames[0]'), 'kubectl.test');
  });

  test('a new status is no conflict', async () => {
    await save(newRoute('reported'));
    await kubectl('wait httproute reported -n shop --for=jsonpath={.status.parents[0].controllerName} --timeout=5m');
    const [opened, version] = [await documentOf(route('reported')), await field('reported', '.metadata.resourceVersion')];
    const condition = { type: 'Accepted', status: 'True', reason: 'Accepted', message: '', lastTransitionTime: '2026-01-01T00:00:00Z' };
    const value = { controllerName: 'example.com/other', parentRef: { name: 'other' }, conditions: [condition] };
    const change = JSON.stringify([{ op: 'add', path: '/status/parents/-', value }]);
    await kubectl(`patch httproute reported -n shop --subresource=status --type=json -p ${change}`);
    assert.notEqual(await field('reported', '.metadata.resourceVersion'), version);
    const { errors, conflicts } = await save(withHost(opened, 'edited.test'));
    assert.deepEqual([errors, conflicts], [[], []]);
    assert.equal(await field('reported', '.spec.hostnames[0]'), 'edited.test');
  });

  test("the API server's validation names the field, and a preview writes nothing", async () => {
    const edit = newRoute('invalid');
    const { errors } = await operator.json<Preview>('/preview', {
      edits: [{ ...edit, yaml: edit.yaml.replace('port: 80', 'port: 70000') }],
    });
    assert.equal(errors[0]?.field, 'spec.rules[0].backendRefs[0].port');
    const { hostChanges } = await operator.json<Preview>('/preview', { edits: [edit] });
    assert.deepEqual(hostChanges[0]?.to, edit.object);
    assert.equal(await kubectl('get httproute invalid -n shop --ignore-not-found'), '');
  });

  test('a document names the tool that manages its object', async () => {
    await run('helm install blog objects/chart -n shop');
    await kubectl('apply --server-side --field-manager=argocd-controller -f -', newRoute('synced').yaml);
    const documents = await Promise.all(['blog', 'synced', 'cart'].map((name) => documentOf(route(name))));
    assert.deepEqual(
      documents.map(({ managedBy }) => managedBy),
      ['helm', 'argoCd', null],
    );
  });
});
