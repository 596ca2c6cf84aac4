<!-- The source of the certificate of a new HTTPS listener. -->
<script lang="ts">
  import type { Choices } from '../../api/types';
  import type { Certificate } from '../state/certificate.svelte';
  import { t } from '../texts';
  import Choice from './Choice.svelte';
  import Control from './Control.svelte';
  import Fields from './Fields.svelte';
  import Options from './Options.svelte';
  import ProblemAt from './ProblemAt.svelte';
  import Select from './Select.svelte';

  let { certificate, choices }: { certificate: Certificate; choices: Choices } = $props();
  const form = $derived(certificate.form);
  const mayCreate = $derived(choices.creatable.includes('Secret'));
  const sources = $derived(
    (['existing', 'paste', 'issuer', 'selfSigned'] as const).map((id) => ({
      id,
      ...t.certificate.sources[id],
      disabled: !mayCreate && (id === 'paste' || id === 'selfSigned'),
    })),
  );
</script>

<div class="sources">
  <Options label={t.certificate.source} options={sources} selected={form.source} onselect={(source) => (form.source = source)} />
</div>
{#if !mayCreate}<p class="small muted">{t.rights.create('Secret')}</p>{/if}
{#if form.source === 'existing'}
  <Choice
    key="certificate:secret"
    label={t.certificate.secret}
    value={form.secret}
    options={choices.certificates}
    onchoose={(name) => (form.secret = name)}
  />
{:else if form.source === 'paste'}
  <Fields>
    <Control key="certificate:certificate" label={t.certificate.chain}>
      {#snippet children(control)}
        <textarea {...control} class="mono" rows="5" placeholder="-----BEGIN CERTIFICATE-----" bind:value={form.certificate}></textarea>
      {/snippet}
    </Control>
    <Control key="certificate:key" label={t.certificate.key}>
      {#snippet children(control)}
        <textarea {...control} class="mono" rows="5" placeholder="-----BEGIN PRIVATE KEY-----" bind:value={form.key}></textarea>
      {/snippet}
    </Control>
  </Fields>
{:else if form.source === 'issuer'}
  <Fields widths="ml">
    <Select
      key="certificate:issuerKind"
      label={t.certificate.issuerKind}
      value={form.issuerKind}
      options={[
        ['cluster-issuer', 'ClusterIssuer'],
        ['issuer', 'Issuer'],
      ]}
      onselect={(kind) => (form.issuerKind = kind)}
    />
    <Control key="certificate:issuer" label={t.certificate.issuer}>
      {#snippet children(control)}<input {...control} placeholder="letsencrypt" bind:value={form.issuer} />{/snippet}
    </Control>
  </Fields>
  <p class="small warn">{t.certificate.issuerWarning}</p>
{/if}
<ProblemAt key="certificate:" label={t.certificate.source} />

<style>
  .sources {
    --option-width: 230px;
  }
</style>
