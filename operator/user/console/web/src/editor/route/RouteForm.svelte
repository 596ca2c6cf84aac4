<!-- An HTTPRoute as a form. A new route begins with its Service, from which its name and its host follow. -->
<script lang="ts">
  import { untrack } from 'svelte';
  import { session } from '../../app/session.svelte';
  import Card from '../../ui/Card.svelte';
  import Choice from '../controls/Choice.svelte';
  import Fields from '../controls/Fields.svelte';
  import Text from '../controls/Text.svelte';
  import TextList from '../controls/TextList.svelte';
  import { HOSTS } from '../model/https';
  import type { Path } from '../model/value';
  import { NAME, NAMESPACE, type Route } from '../state/route.svelte';
  import { t } from '../texts';
  import Beside from '../controls/Beside.svelte';
  import Https from './Https.svelte';
  import Parents from './Parents.svelte';
  import Policies from './Policies.svelte';
  import Rules from './Rules.svelte';

  /** `onyaml` opens the YAML editor at a field. */
  let { route, onyaml }: { route: Route; onyaml: (path: Path) => void } = $props();
  const { draft } = $derived(route);
  const isNew = untrack(() => route.draft.base === null);
</script>

{#snippet address()}
  <Card title={t.address.title} description={t.address.text}>
    <div class="stack">
      <Parents {route} />
      <TextList
        {draft}
        path={HOSTS}
        label={t.address.hosts}
        item={t.address.host}
        add={t.address.addHost}
        placeholder="app.example.com"
        hint={draft.has(HOSTS) ? undefined : t.address.noHosts}
      />
      <Https {route} />
    </div>
  </Card>
{/snippet}

<Beside {draft}>
  {#if !isNew}{@render address()}{/if}
  <Card title={isNew ? t.rules.newTitle : t.rules.title} description={isNew ? t.rules.newText : t.rules.text}>
    <div class="stack">
      {#if !draft.base}
        <Fields>
          <Choice
            key={draft.key(NAMESPACE)}
            label={t.route.namespace}
            value={draft.textAt(NAMESPACE)}
            options={session.value.namespaces}
            onchoose={(namespace) => draft.set(NAMESPACE, namespace)}
          />
          <Text {draft} path={NAME} label={t.route.name} placeholder={t.route.nameFollows} />
        </Fields>
      {/if}
      <Rules {route} {onyaml} />
    </div>
  </Card>
  {#if isNew}{@render address()}{/if}
  <Policies {route} />
</Beside>
