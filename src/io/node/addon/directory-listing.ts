/** Parses the directory listings produced by `native/disk/listing.c`. */
import type { DirectoryEntry, SubdirectoryListing } from '../../disk.ts';

/** Entry kinds, in the order used by native/disk/listing.c. */
const KINDS = ['file', 'directory', 'other'] as const;
const FIELDS_PER_ENTRY = 4;

/**
 * Parses the listing of one directory: its name (ignored here), then the name, kind, size and modification
 * time of each entry. Fields are separated by `/`, which cannot occur in a file name.
 */
export function parseDirectoryListing(text: string): DirectoryEntry[] {
  const fields = text.split('/');
  const entries: DirectoryEntry[] = [];
  for (let offset = 1; offset < fields.length; offset += FIELDS_PER_ENTRY) {
    entries.push({
      name: fields[offset] as string,
      kind: KINDS[Number(fields[offset + 1])] as DirectoryEntry['kind'],
      sizeBytes: Number(fields[offset + 2]),
      modifiedMs: Number(fields[offset + 3]),
    });
  }
  return entries;
}

/**
 * Parses a sequence of NUL-terminated directory listings. Each listing is only parsed when it is looked up.
 */
export function parseSubdirectoryListing(text: string): SubdirectoryListing {
  const listings = new Map<string, string>();
  for (
    let offset = 0, end = text.indexOf('\0');
    end >= 0;
    offset = end + 1, end = text.indexOf('\0', offset)
  ) {
    const listing = text.slice(offset, end);
    const nameEnd = listing.indexOf('/');
    listings.set(nameEnd < 0 ? listing : listing.slice(0, nameEnd), listing);
  }
  return (name) => {
    const listing = listings.get(name);
    return listing === undefined ? null : parseDirectoryListing(listing);
  };
}
