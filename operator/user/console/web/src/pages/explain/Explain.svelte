<script lang="ts">
  import { untrack } from 'svelte';
  import { api, ApiError } from '../../api/client';
  import type { Explanation } from '../../api/types';
  import { router } from '../../app/router.svelte';
  import { t } from '../../i18n';
  import { list } from '../../i18n/format';
  import Card from '../../ui/Card.svelte';
  import CopyButton from '../../ui/CopyButton.svelte';
  import Notice from '../../ui/Notice.svelte';
  import PageHeader from '../../ui/PageHeader.svelte';
  import Skeleton from '../../ui/Skeleton.svelte';
  import Examples from './Examples.svelte';
  import { BODY, fromLink, type Question, toLink, toRequest, USERINFO } from './question';
  import QuestionForm from './QuestionForm.svelte';
  import Way from './Way.svelte';

  let question = $state(fromLink(new URLSearchParams()));
  let result = $state.raw<{ asked: Question; answer: Explanation | ApiError }>();
  let busy = $state(false);
  /** The link that this page has made of its form. Any other address replaces the form. */
  let ownLink = $state<string>();
  let newest = 0;

  const omitted = $derived(
    list(router.params('omitted').map((name) => (name === BODY ? t.explain.body : name === USERINFO ? t.explain.userinfo : name))),
  );

  $effect(() => {
    const address = router.pathAndQuery;
    untrack(() => {
      if (address === ownLink) return;
      [ownLink, result, busy] = [undefined, undefined, false];
      newest++;
      question = fromLink(new URL(address, location.href).searchParams);
      if (question.url) void ask();
    });
  });

  async function ask() {
    const [asked, number] = [{ ...question }, ++newest];
    busy = true;
    const answer = await api.explain(toRequest(asked)).catch(ApiError.from);
    if (number === newest) [result, busy] = [{ asked, answer }, false];
  }

  function submit() {
    ownLink = `/explain?${toLink(question)}`;
    router.go(ownLink);
    void ask();
  }
</script>

<PageHeader title={t.nav.explain} description={t.explain.description}>
  {#snippet actions()}
    {#if result}<CopyButton icon="link" label={t.explain.copyLink} text={location.origin + router.pathAndQuery} />{/if}
  {/snippet}
</PageHeader>

<Card><QuestionForm bind:question {busy} onsubmit={submit} /></Card>

{#if omitted}
  <Notice tone={ownLink ? 'neutral' : 'warn'} icon="lock">{ownLink ? t.explain.omitted(omitted) : t.explain.wasOmitted(omitted)}</Notice>
{/if}

<div class="stack" aria-busy={busy}>
  {#if result?.answer instanceof ApiError}
    {const { code, message } = $derived(result.answer)}
    <Notice tone="warn" alert title={code === 'invalid' || code === 'notFound' ? t.explain.noAnswer : t.error[code]}>
      <span lang="en">{message}</span>
    </Notice>
  {:else if result}
    {#each result.answer.gateways as answer, index (index)}<Way {answer} asked={result.asked} />{/each}
    {#if result.answer.omittedGateways}<Notice tone="neutral">{t.explain.moreGateways(result.answer.omittedGateways)}</Notice>{/if}
  {:else if busy}
    <Card flush><Skeleton lines={6} /></Card>
  {:else}
    <Examples />
  {/if}
</div>
<p class="visually-hidden" aria-live="polite">{result && !busy && !(result.answer instanceof ApiError) ? t.explain.ready : ''}</p>
