/** Sends a file to the gateway in parts, so that its size is not limited by either side's memory. */
import { useEffect, useState } from 'preact/hooks';
import type { MAX_UPLOAD_PART_BYTES, Upload } from '../../../src/gateway/api/replay/model.ts';
import { api, asApiError } from '../../ui/data/api.ts';

const PART_BYTES: typeof MAX_UPLOAD_PART_BYTES = 2_097_152;

export interface UploadState {
  readonly fractionSent?: number;
  /** Set once the upload is complete. */
  readonly uploadId?: string;
  readonly error?: string;
}

/** Discards the upload when the file changes or the component is removed. */
export function useUpload(topic: string, file: File | undefined): UploadState {
  const [state, setState] = useState<UploadState & { readonly file?: File }>({});
  useEffect(() => {
    if (file === undefined) return undefined;
    const controller = new AbortController();
    const { signal } = controller;
    const created = api.post<Upload>(`topics/${encodeURIComponent(topic)}/uploads`, { sizeBytes: file.size });
    const send = async (): Promise<void> => {
      const { uploadId } = await created;
      for (let position = 0; position < file.size; position += PART_BYTES) {
        const base64 = await readBase64(file.slice(position, position + PART_BYTES));
        signal.throwIfAborted();
        setState({ file, fractionSent: position / file.size });
        await api.post(`uploads/${uploadId}`, { position, base64 }, signal);
      }
      setState({ file, uploadId });
    };
    send().catch((error: unknown) => signal.aborted || setState({ file, error: asApiError(error).message }));
    return () => {
      controller.abort();
      // Otherwise it expires.
      created.then(({ uploadId }) => api.delete(`uploads/${uploadId}`)).catch(() => undefined);
    };
  }, [topic, file]);
  return state.file === file ? state : {};
}

function readBase64(part: Blob): Promise<string> {
  return new Promise((resolve, reject) => {
    const reader = new FileReader();
    reader.addEventListener('load', () => resolve((reader.result as string).split(',')[1] ?? ''));
    reader.addEventListener('error', () => reject(new Error('The file cannot be read.')));
    reader.readAsDataURL(part);
  });
}
