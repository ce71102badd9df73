/** Downloads an export through the page. A plain link could not say why it failed or what it skipped. */
import type { ExportEvent } from '../../../src/gateway/api/records/model.ts';
import { ApiError, type ApiRequest } from '../../ui/data/api.ts';
import { streamJsonLines } from '../../ui/data/stream.ts';

const MAX_BUFFERED_BYTES = 1024 ** 3;
/** The browser needs the URL until it has started the download. */
const OBJECT_URL_LIFETIME_MS = 60_000;

export interface ExportedFile extends Extract<ExportEvent, { type: 'end' }> {
  readonly blob: Blob;
}

/**
 * Returns null if the file is too large for the page to hold.
 * @throws ApiError unless the export is complete
 */
export async function fetchExport(
  path: string,
  request: ApiRequest,
  onProgress: (sizeBytes: number) => void,
): Promise<ExportedFile | null> {
  // Blobs live outside the page's heap, and the browser moves them to disk as needed.
  const parts: Blob[] = [];
  let sizeBytes = 0;
  for await (const event of streamJsonLines<ExportEvent>(path, request)) {
    if (event.type === 'end') {
      if (event.error !== null) throw new ApiError(0, event.error.code, event.error.message);
      const blob = new Blob(parts);
      // A blob that exceeded the browser's storage quota only fails when it is read.
      const lastByte = blob.slice(-1).arrayBuffer();
      return await lastByte.then(
        () => ({ ...event, blob }),
        () => null,
      );
    }
    const part = new Blob([event.text]);
    parts.push(part);
    sizeBytes += part.size;
    if (sizeBytes > MAX_BUFFERED_BYTES) return null;
    onProgress(sizeBytes);
  }
  throw new ApiError(0, 'EXPORT_INTERRUPTED', 'The connection was lost before the end.');
}

export function saveFile(name: string, blob: Blob): void {
  const url = URL.createObjectURL(blob);
  startDownload(name, url);
  setTimeout(() => URL.revokeObjectURL(url), OBJECT_URL_LIFETIME_MS);
}

export function startDownload(name: string, url: string): void {
  const link = document.createElement('a');
  link.href = url;
  link.download = name;
  link.click();
}
