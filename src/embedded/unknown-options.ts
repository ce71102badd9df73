/** Warns about options that an embedded broker does not know, which callers without types can pass. */
import { nearestName } from '../config/nearest.ts';
import { emitWarning } from '../io/node/process.ts';

/** Every option of a type, as a value. The compiler keeps the two in step. */
export type OptionNames<Options> = Readonly<Record<keyof Options, true>>;

/** Emits a process warning for each unknown option. @param where the call, such as `Broker.start` */
export function warnOfUnknownOptions(where: string, options: object, known: object): void {
  const names = Object.keys(known);
  for (const [name, value] of Object.entries(options)) {
    if (value === undefined || names.includes(name)) continue;
    const nearest =
      names.find((one) => one.toLowerCase().startsWith(name.toLowerCase())) ?? nearestName(name, names);
    const advice = nearest === null ? `known options are ${names.join(', ')}` : `did you mean ${nearest}?`;
    emitWarning(`${where} ignores the unknown option ${name}; ${advice}`, 'ODRADEK_UNKNOWN_OPTION');
  }
}
