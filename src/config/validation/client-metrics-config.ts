import { RE2JS } from 're2js';
import { parseConfigValue } from '../definition.ts';
import { clientMetricsConfigs } from '../tables/client-metrics.ts';

/** Client attributes that a `match` pattern can refer to. */
const MATCH_ATTRIBUTES: ReadonlySet<string> = new Set([
  'client_instance_id',
  'client_id',
  'client_software_name',
  'client_software_version',
  'client_source_address',
  'client_source_port',
]);

const MIN_INTERVAL_MS = 100;
const MAX_INTERVAL_MS = 3_600_000;

/** A validation error to return to the client. */
export interface ClientMetricsProblem {
  /**
   * True if Kafka reports INVALID_REQUEST rather than INVALID_CONFIG, which it does for an unknown name or an
   * out-of-range interval.
   */
  readonly isInvalidRequest: boolean;
  readonly message: string;
}

/** Validates the configs of a client metrics subscription (KIP-714). Returns null if they are valid. */
export function clientMetricsProblem(entries: ReadonlyMap<string, string>): ClientMetricsProblem | null {
  for (const name of entries.keys()) {
    if (!Object.hasOwn(clientMetricsConfigs, name)) {
      return { isInvalidRequest: true, message: `Unknown client metrics configuration: ${name}` };
    }
  }
  for (const [name, text] of entries) {
    const definition = clientMetricsConfigs[name as keyof typeof clientMetricsConfigs];
    const { typed, problem } = parseConfigValue(definition, text);
    if (typed === null) {
      return {
        isInvalidRequest: false,
        message: `Invalid value ${text} for configuration ${name}; ${problem}`,
      };
    }
    if (name === 'interval.ms' && !isValidInterval(Number(typed.value))) {
      const bounds = `interval must be between ${MIN_INTERVAL_MS} and ${MAX_INTERVAL_MS} (1 hour)`;
      return { isInvalidRequest: true, message: `Invalid value ${text} for ${name}, ${bounds}` };
    }
    if (name === 'match') {
      const invalid = (typed.value as readonly string[]).find((pattern) => !isValidMatchPattern(pattern));
      if (invalid !== undefined)
        return { isInvalidRequest: false, message: `Illegal client matching pattern: ${invalid}` };
    }
  }
  return null;
}

function isValidInterval(ms: number): boolean {
  return ms >= MIN_INTERVAL_MS && ms <= MAX_INTERVAL_MS;
}

/** Whether the text has the form `attribute=regex`. */
function isValidMatchPattern(text: string): boolean {
  const [attribute = '', regex = '', ...rest] = text.split('=');
  // Trailing equals signs are accepted, because Java's `String.split` drops trailing empty strings.
  if (regex === '' || rest.some((part) => part !== '')) return false;
  return MATCH_ATTRIBUTES.has(attribute.trim()) && isRegularExpression(regex.trim());
}

/** Approximates Java's regex syntax, which includes all of RE2's and much of JavaScript's. */
function isRegularExpression(text: string): boolean {
  return [() => RE2JS.compile(text), () => new RegExp(text, 'u')].some((compile) => {
    try {
      return Boolean(compile());
    } catch {
      return false;
    }
  });
}
