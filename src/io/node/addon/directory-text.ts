/** Parses the directory listings produced by `native/listing.c`. */
import type { DirectoryEntry, ListedDirectories } from '../../disk.ts';

/** Entry kinds, in the order used by native/listing.c. */
const KINDS = ['file', 'directory', 'other'] as const;
const ENTRY_PARTS = 4;

/**
 * Parses the listing of one directory: its name (ignored here), then the name, kind, size and modification
 * time of each entry. Fields are separated by `/`, which cannot occur in a file name.
 */
export function entriesIn(text: string): DirectoryEntry[] {
  const parts = text.split('/');
  const entries: DirectoryEntry[] = [];
  for (let at = 1; at < parts.length; at += ENTRY_PARTS) {
    entries.push({
      name: parts[at] as string,
      kind: KINDS[Number(parts[at + 1])] as DirectoryEntry['kind'],
      sizeBytes: Number(parts[at + 2]),
      modifiedMs: Number(parts[at + 3]),
    });
  }
  return entries;
}

/**
 * Parses a sequence of NUL-terminated directory listings. Each listing is only parsed when it is looked up.
 */
export function directoriesIn(text: string): ListedDirectories {
  const texts = new Map<string, string>();
  for (let at = 0, end = text.indexOf('\0'); end >= 0; at = end + 1, end = text.indexOf('\0', at)) {
    const one = text.slice(at, end);
    const nameEnd = one.indexOf('/');
    texts.set(nameEnd < 0 ? one : one.slice(0, nameEnd), one);
  }
  return (name) => {
    const one = texts.get(name);
    return one === undefined ? null : entriesIn(one);
  };
}
