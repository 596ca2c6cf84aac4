<!-- The name and the port of a backendRef. Choosing a Service also selects one of its ports. -->
<script lang="ts">
  import Choice from '../controls/Choice.svelte';
  import Text from '../controls/Text.svelte';
  import { set } from '../model/document';
  import { portFor } from '../model/rules';
  import { numberOrText, type Path } from '../model/value';
  import type { Route } from '../state/route.svelte';
  import { t } from '../texts';

  let { route, path, label }: { route: Route; path: Path; label: string } = $props();
  const { draft } = $derived(route);
  const [name, port] = $derived([
    [...path, 'name'],
    [...path, 'port'],
  ]);
  const kind = $derived(draft.textAt([...path, 'kind']) || 'Service');
  const namespace = $derived(draft.textAt([...path, 'namespace']));
  const isForeign = $derived(namespace !== '' && namespace !== route.object.namespace);
  const services = $derived(kind === 'Service' && !isForeign ? route.surroundings.choices.services : []);
  const current = $derived(services.find((service) => service.name === draft.textAt(name)));
  const ports = $derived(current?.ports ?? []);
  // The list is also empty for a user who may not read it.
  const isMissing = $derived(services.length > 0 && draft.textAt(name) !== '' && !current);

  function choose(chosen: string) {
    const service = services.find((known) => known.name === chosen);
    const number = portFor(service, numberOrText(draft.textAt(port)));
    draft.revise(name, (text) => (service ? set(set(text, name, chosen), port, number) : set(text, name, chosen)));
  }
</script>

<Choice
  key={draft.key(name)}
  label={kind === 'Service' ? label : kind}
  hint={isForeign ? t.backends.inNamespace(namespace) : isMissing ? t.backends.missing : undefined}
  value={draft.textAt(name)}
  options={services.map((service) => service.name)}
  onchoose={choose}
/>
<Text
  {draft}
  path={port}
  label={t.backends.port}
  hint={ports.length > 1 ? ports.join(', ') : undefined}
  numeric
  optional={kind !== 'Service'}
/>
