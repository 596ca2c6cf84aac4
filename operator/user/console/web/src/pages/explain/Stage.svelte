<!-- One stop on the way of a request. -->
<script lang="ts">
  import type { Snippet } from 'svelte';
  import Icon from '../../ui/Icon.svelte';
  import type { IconName } from '../../ui/icons';
  import type { Tone } from '../../ui/tone';

  let { icon, tone = 'info', title, children }: { icon: IconName; tone?: Tone; title: string; children: Snippet } = $props();
</script>

<li>
  <span class="icon" data-tone={tone}><Icon name={icon} /></span>
  <h3 class="muted">{title}</h3>
  <div class="stack tight wrap">{@render children()}</div>
</li>

<style>
  li {
    position: relative;
    display: grid;
    grid-template-columns: 32px 88px minmax(0, 1fr);
    align-items: start;
    gap: 0 12px;
  }
  li:not(:last-child) {
    padding-bottom: 18px;
  }
  li:not(:last-child)::before {
    content: '';
    position: absolute;
    inset: 32px auto 0 15px;
    width: 2px;
    background: var(--border-strong);
  }
  .icon {
    display: grid;
    place-items: center;
    height: 32px;
    border: 1px solid color-mix(in srgb, var(--tone) 35%, transparent);
    border-radius: 50%;
    background: var(--tone-soft);
    color: var(--tone);
  }
  h3,
  div {
    padding-top: 5px;
  }
  h3 {
    font-weight: 550;
  }
  @container main (width < 600px) {
    li {
      grid-template-columns: 32px minmax(0, 1fr);
    }
    div {
      grid-column: 2;
      padding-top: 0;
    }
  }
</style>
