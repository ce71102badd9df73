/** Detects unknown options passed by JavaScript callers. */
import { nearestName } from '../base/nearest-name.ts';
import { configError } from '../config/settings.ts';

/** Lists a type's option names at run time. The compiler checks that the list is complete. */
export type OptionNames<Options> = Readonly<Record<keyof Options, true>>;

/**
 * An ignored option such as `dataDir` would put the data in a temporary directory.
 * @param caller name of the API, such as `Broker.start`
 * @throws BrokerError `CONFIG_INVALID`
 */
export function rejectUnknownOptions(caller: string, options: object, known: object): void {
  const names = Object.keys(known);
  for (const [name, value] of Object.entries(options)) {
    if (value === undefined || names.includes(name)) continue;
    // Try a prefix match first, so that `dataDir` suggests `dataDirectory`.
    const nearest =
      names.find((candidate) => candidate.toLowerCase().startsWith(name.toLowerCase())) ??
      nearestName(name, names);
    const hint = nearest === null ? `valid options are ${names.join(', ')}` : `did you mean ${nearest}?`;
    throw configError([`${caller} has no option ${name}; ${hint}`]);
  }
}
