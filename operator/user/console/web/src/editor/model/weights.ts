// The weights of the backends of a rule, as the percentages that the form shows.

import { at, type Value } from './value';

/** An omitted weight is 1. An invalid one counts as 0 until the user corrects it. */
export function weightOf(backend: Value): number {
  const weight = at(backend, ['weight']) ?? 1;
  return typeof weight === 'number' && weight > 0 ? weight : 0;
}

/** The share of each weight, with at most one decimal. */
export function percents(weights: number[]): number[] {
  const total = sum(weights);
  return weights.map((weight) => (total === 0 ? 0 : Math.round((1000 * weight) / total) / 10));
}

/** Weights with the sum 100, of which `index` has `percent`. The others keep their proportions; if they are all 0, they get equal parts. */
export function withShare(weights: number[], index: number, percent: number): number[] {
  if (weights.length < 2) return weights.map(() => 100);
  const share = Math.min(Math.max(Math.round(percent), 0), 100);
  const others = weights.filter((_, position) => position !== index);
  const parts = apportion(sum(others) === 0 ? others.map(() => 1) : others, 100 - share);
  parts.splice(index, 0, share);
  return parts;
}

/** Whole numbers with the sum `total`, by the largest remainders. */
function apportion(weights: number[], total: number): number[] {
  const exact = weights.map((weight) => (weight * total) / sum(weights));
  const missing = total - sum(exact.map(Math.floor));
  const byRemainder = exact.map((value, index) => ({ remainder: value % 1, index })).sort((a, b) => b.remainder - a.remainder);
  const raised = new Set(byRemainder.slice(0, missing).map(({ index }) => index));
  return exact.map((value, index) => Math.floor(value) + (raised.has(index) ? 1 : 0));
}

function sum(numbers: number[]): number {
  return numbers.reduce((total, number) => total + number, 0);
}
