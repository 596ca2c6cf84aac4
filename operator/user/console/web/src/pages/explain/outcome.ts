import type { Answer, Share } from '../../api/types';
import type { Tone } from '../../ui/tone';

export function outcomeTone(share: Share): Tone {
  if (share.action === 'respond') return share.status >= 500 ? 'bad' : share.status >= 400 ? 'warn' : 'ok';
  return share.action === 'forward' ? 'ok' : share.action === 'close' ? 'bad' : 'neutral';
}

export function worstTone(shares: Share[]): Tone {
  const tones = shares.map(outcomeTone);
  return (['bad', 'warn', 'ok'] as const).find((tone) => tones.includes(tone)) ?? 'neutral';
}

/** A success that rests on assumptions is not certain: a wrong password, for example, gets a 401 instead. */
export function answerTone({ outcomes, assumptions }: Pick<Answer, 'outcomes' | 'assumptions'>): Tone {
  const tone = worstTone(outcomes);
  return tone === 'ok' && assumptions.length > 0 ? 'neutral' : tone;
}
