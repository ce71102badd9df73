/** The constraints between total retention, local retention and copy lag (KIP-405, KIP-950 and KIP-1241). */
import type { ConfigReader } from '../config-reader.ts';

export const RETENTION_UNITS = ['bytes', 'ms'] as const;

export interface RetentionLimits {
  /** Prefix of the config names: `log.` for a broker's defaults. */
  readonly prefix: '' | 'log.';
  readonly unit: (typeof RETENTION_UNITS)[number];
  /** Unlimited if negative. */
  readonly total: number;
  /** -1 means unlimited, and -2 the same as `total`. */
  readonly local: number;
  readonly copyLag: number;
}

export function retentionProblem({ prefix, unit, total, local, copyLag }: RetentionLimits): string | null {
  const totalName = `${prefix}retention.${unit}`;
  const localName = `${prefix}local.retention.${unit}`;
  if (total >= 0 && local === -1) return `Invalid value -1 for ${localName}: ${totalName} is ${total}`;
  if (total >= 0 && local > total)
    return `Invalid value ${local} for ${localName}: it must not exceed ${totalName} (${total})`;
  const [limitName, limit] = local === -2 ? [totalName, total] : [localName, local];
  if (limit < 0 || copyLag <= limit) return null;
  const lagName = `${prefix}remote.copy.lag.${unit}`;
  return `Invalid value ${copyLag} for ${lagName}: it must not exceed ${limitName} (${limit})`;
}

/** Checks a broker's defaults for tiered topics. */
export function defaultRetentionProblem(
  config: ConfigReader & { readonly logRetentionMs: number },
): string | null {
  for (const unit of RETENTION_UNITS) {
    const problem = retentionProblem({
      prefix: 'log.',
      unit,
      total: unit === 'ms' ? config.logRetentionMs : config.get('log.retention.bytes'),
      local: config.get(`log.local.retention.${unit}`),
      copyLag: config.get(`log.remote.copy.lag.${unit}`),
    });
    if (problem !== null) return problem;
  }
  return null;
}
