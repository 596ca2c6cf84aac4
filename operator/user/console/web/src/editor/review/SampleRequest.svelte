<!-- What one request gets now, and what it would get after the save. The request is only explained, never sent. -->
<script lang="ts">
  import { untrack } from 'svelte';
  import { api, ApiError } from '../../api/client';
  import type { Answer, Edit } from '../../api/types';
  import Card from '../../ui/Card.svelte';
  import Field from '../../ui/Field.svelte';
  import Fields from '../controls/Fields.svelte';
  import type { Sample } from '../model/sample';
  import { t } from '../texts';
  import { METHODS } from '../model/rules';
  import SampleAnswer from './SampleAnswer.svelte';

  /** `gateway` is `NAMESPACE/NAME`. */
  let { initial, gateway, edits }: { initial: Sample; gateway: string; edits: Edit[] } = $props();
  const TYPING_PAUSE_MS = 300;
  const request = $state(untrack(() => ({ ...initial })));
  let answers = $state.raw<(Answer | ApiError | undefined)[]>();
  let stale = $state(true);

  $effect(() => {
    const headers = request.headers.split('\n').filter((line) => line.trim() !== '');
    const question = { method: request.method, url: request.url.trim(), headers, gateway };
    const questions = [question, { ...question, edits }];
    let wanted = true;
    stale = true;
    const ask = async () => {
      const found = await Promise.all(questions.map((asked) => api.explain(asked).then(({ gateways }) => gateways[0], ApiError.from)));
      if (wanted) [answers, stale] = [found, false];
    };
    const timer = setTimeout(ask, untrack(() => answers) ? TYPING_PAUSE_MS : 0);
    return () => {
      wanted = false;
      clearTimeout(timer);
    };
  });
</script>

<Card title={t.sample.title} description={t.sample.text}>
  <div class="stack">
    <div class="stack tight">
      <Fields widths="sl">
        <Field label={t.match.method} hideLabel>
          {#snippet children(control)}
            <select {...control} bind:value={request.method}>
              {#each METHODS as method (method)}<option>{method}</option>{/each}
            </select>
          {/snippet}
        </Field>
        <Field label={t.sample.url} hideLabel>
          {#snippet children(control)}<input {...control} class="mono" spellcheck="false" bind:value={request.url} />{/snippet}
        </Field>
      </Fields>
      <Field label={t.match.headers} hideLabel>
        {#snippet children(control)}
          <textarea {...control} class="mono" rows="1" spellcheck="false" placeholder={t.sample.headers} bind:value={request.headers}
          ></textarea>
        {/snippet}
      </Field>
    </div>
    <div class="answers" aria-live="polite" aria-busy={stale}>
      <SampleAnswer title={t.sample.now} answer={answers?.[0]} />
      <SampleAnswer title={t.sample.after} answer={answers?.[1]} emphasized />
    </div>
  </div>
</Card>

<style>
  textarea {
    field-sizing: content;
    padding-block: 7px;
  }
  .answers {
    display: grid;
    grid-template-columns: repeat(auto-fit, minmax(min(100%, 200px), 1fr));
    gap: 8px;
  }
</style>
