/** Declares and reads the command-line options of a benchmark. */

/** Declares an option that takes a comma-separated list of names. */
export function listOption(option: string, names: readonly string[]): Record<string, RegExp> {
  return {
    [`--${option}=${names.join(',')}`]: new RegExp(`^--${option}=((${names.join('|')})(,(?!$)|$))+$`),
  };
}

/** Returns the value of each occurrence of an option. */
export function valuesOf(flags: readonly string[], option: string): string[] {
  const prefix = `--${option}=`;
  return flags.filter((flag) => flag.startsWith(prefix)).map((flag) => flag.slice(prefix.length));
}

export function numberOf(flags: readonly string[], option: string, fallback: number): number {
  return Number(valuesOf(flags, option)[0] ?? fallback);
}

/** Returns true if a list option includes the name, or is absent. */
export function isSelected(flags: readonly string[], option: string, name: string): boolean {
  const lists = valuesOf(flags, option);
  return lists.length === 0 || lists.some((list) => list.split(',').includes(name));
}

/** Returns the broker settings of an option such as `--set=NAME=VALUE`. */
export function settingsOf(flags: readonly string[], option = 'set'): Record<string, string> {
  return Object.fromEntries(
    valuesOf(flags, option).map((pair) => pair.split(/=(.*)/, 2) as [string, string]),
  );
}
