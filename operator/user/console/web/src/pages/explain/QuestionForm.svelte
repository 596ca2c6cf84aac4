<!-- The request to explain. A curl command in the field for the URL fills all fields. -->
<script lang="ts">
  import { t } from '../../i18n';
  import { list } from '../../i18n/format';
  import Button from '../../ui/Button.svelte';
  import Field from '../../ui/Field.svelte';
  import Notice from '../../ui/Notice.svelte';
  import { type CurlError, isCurl, parseCurl } from './curl';
  import { malformedHeader, type Question } from './question';

  let { question = $bindable(), busy, onsubmit }: { question: Question; busy: boolean; onsubmit: () => void } = $props();

  const METHODS = ['GET', 'HEAD', 'POST', 'PUT', 'PATCH', 'DELETE', 'OPTIONS'];
  let urlError = $state<CurlError | 'urlMissing'>();
  let badHeader = $state<string>();
  let skipped = $state<string[]>([]);
  let expanded = $state(false);

  // A field that changes the answer must not be hidden.
  $effect(() => {
    if (question.headers || question.body || question.gateway || question.from) expanded = true;
  });

  function submit(text: string) {
    [urlError, badHeader, skipped] = [undefined, undefined, []];
    if (isCurl(text)) {
      const parsed = parseCurl(text);
      if (typeof parsed === 'string') return void ([urlError, question.url] = [parsed, text]);
      const { method, url, headers, body } = parsed;
      [question, skipped] = [{ ...question, method, url, body, headers: headers.join('\n'), gateway: '' }, parsed.skipped];
    }
    if (!question.url.trim()) urlError = 'urlMissing';
    // Any other command could have a password in it, which must not get into the link.
    else if (/^[^/?]*\s/.test(question.url.trim())) urlError = 'noUrl';
    badHeader = malformedHeader(question);
    if (!urlError && !badHeader) onsubmit();
  }

  // An input drops the line breaks of a pasted text, so the command is read from the clipboard.
  function paste(event: ClipboardEvent) {
    const text = event.clipboardData?.getData('text') ?? '';
    if (!isCurl(text)) return;
    event.preventDefault();
    submit(text);
  }
</script>

<form
  class="stack"
  onsubmit={(event) => {
    event.preventDefault();
    submit(question.url);
  }}
>
  <div class="request">
    <Field label={t.explain.method}>
      {#snippet children(control)}
        <select {...control} bind:value={question.method}>
          {#each new Set([...METHODS, question.method]) as method (method)}<option>{method}</option>{/each}
        </select>
      {/snippet}
    </Field>
    <Field label={t.explain.url} error={urlError && t.explain[urlError]}>
      {#snippet children(control)}
        <input
          {...control}
          class="mono"
          placeholder="https://shop.example.com/cart"
          autocomplete="off"
          autocapitalize="off"
          spellcheck="false"
          bind:value={question.url}
          onpaste={paste}
        />
      {/snippet}
    </Field>
    <div class="submit"><Button type="submit" variant="primary" icon="explain" {busy}>{t.explain.submit}</Button></div>
  </div>

  <details bind:open={expanded}>
    <summary class="small muted">{t.explain.more}</summary>
    <div class="columns">
      <Field label={t.explain.headers} error={badHeader && t.explain.badHeader(badHeader)}>
        {#snippet children(control)}
          <textarea {...control} class="mono" rows="2" placeholder="x-canary: true" spellcheck="false" bind:value={question.headers}
          ></textarea>
        {/snippet}
      </Field>
      <Field label={t.explain.body}>
        {#snippet children(control)}<textarea {...control} class="mono" rows="2" spellcheck="false" bind:value={question.body}
          ></textarea>{/snippet}
      </Field>
      <Field label={t.list.gateway}>
        {#snippet children(control)}<input
            {...control}
            placeholder={t.explain.anyGateway}
            spellcheck="false"
            bind:value={question.gateway}
          />{/snippet}
      </Field>
      <Field label={t.explain.from}>
        {#snippet children(control)}<input {...control} placeholder="127.0.0.1" spellcheck="false" bind:value={question.from} />{/snippet}
      </Field>
    </div>
  </details>

  {#if skipped.length}<Notice tone="warn">{t.explain.skipped(list(skipped))}</Notice>{/if}
</form>

<style>
  form {
    gap: 12px;
  }
  .request {
    display: grid;
    grid-template-columns: 116px minmax(0, 1fr) auto;
    gap: 8px;
  }
  .submit {
    display: grid;
    align-content: start;
    padding-top: calc(0.8125rem * 1.5 + 4px);
  }
  summary {
    width: fit-content;
    padding-block: 3px;
  }
  .columns {
    grid-template-columns: repeat(2, minmax(0, 1fr));
    gap: 12px 16px;
    margin-top: 8px;
  }
  textarea {
    min-height: 54px;
    max-height: 200px;
    field-sizing: content;
  }
  @container main (width < 600px) {
    .request,
    .columns {
      grid-template-columns: minmax(0, 1fr);
    }
    .submit {
      padding-top: 4px;
    }
  }
</style>
