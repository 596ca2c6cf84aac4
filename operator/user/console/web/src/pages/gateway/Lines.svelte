<!-- The lines between two columns. They are straight next to the routes, where their labels are. -->
<script lang="ts">
  import type { Line } from './layout';

  interface Props {
    lines: Line[];
    labels: { y: number; text: string; route: string; bad?: boolean }[];
    height: number;
    /** The side on which the routes are. */
    routesAt: 'left' | 'right';
    /** The routes that stand out; all if it is not set. */
    lit: Set<string> | undefined;
  }

  let { lines, labels, height, routesAt, lit }: Props = $props();
  let width = $state(0);

  const labelWidth = $derived(routesAt === 'left' ? 46 : 54);
  const labelX = $derived(routesAt === 'left' ? 6 : width - 6 - labelWidth);
  const isDimmed = (route: string) => lit !== undefined && !lit.has(route);

  function path({ fromY, toY }: Line): string {
    const [start, end] = routesAt === 'left' ? [labelWidth, width] : [0, width - labelWidth];
    const middle = (start + end) / 2;
    return `M0,${fromY}H${start}C${middle},${fromY} ${middle},${toY} ${end},${toY}H${width}`;
  }
</script>

<div bind:clientWidth={width}>
  <svg {height} aria-hidden="true">
    {#each lines as line (`${line.from} ${line.to}`)}
      <path
        d={path(line)}
        stroke-width={line.weight || 1.25}
        class={{ busy: line.weight > 0, broken: line.broken, dimmed: isDimmed(routesAt === 'left' ? line.from : line.to) }}
      />
    {/each}
    {#each labels as { y, text, route, bad }, index (index)}
      <g class={{ bad, dimmed: isDimmed(route) }}>
        <rect x={labelX} y={y - 9} width={labelWidth} height="18" rx="9" />
        <text x={labelX + labelWidth / 2} y={y + 4}>{text}</text>
      </g>
    {/each}
  </svg>
</div>

<style>
  svg {
    display: block;
    width: 100%;
  }
  path {
    fill: none;
    stroke: var(--border-strong);
  }
  .busy {
    stroke: color-mix(in srgb, var(--accent) 58%, var(--surface));
  }
  .broken {
    stroke: var(--bad);
    stroke-dasharray: 5 4;
  }
  rect {
    fill: var(--surface);
    stroke: var(--border-strong);
  }
  text {
    fill: currentColor;
    font-size: 11px;
    font-weight: 600;
    text-anchor: middle;
  }
  .bad rect {
    fill: var(--bad-soft);
    stroke: var(--bad);
  }
  path,
  g {
    transition: opacity 0.12s;
  }
  .dimmed {
    opacity: 0.15;
  }
</style>
