/**
 * Writes an archive in the OCI image layout. Like `docker save`, it adds the manifest.json of Docker's
 * format.
 */
import { createHash } from 'node:crypto';
import { mkdirSync, mkdtempSync, readdirSync, writeFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { gzip } from 'node:zlib';
import { runTool } from '../command.ts';
import type { Release } from '../release.ts';
import type { ImageConfig } from './dockerfile.ts';

const MEDIA_TYPE = 'application/vnd.oci.image';

export interface Image {
  readonly name: string;
  readonly architecture: string;
  readonly config: ImageConfig;
  /** The path of the file system, as an uncompressed tar. */
  readonly layer: string;
}

interface Descriptor {
  readonly mediaType: string;
  readonly digest: string;
  readonly size: number;
}

/** Options that make GNU tar's output independent of the host and the time. */
export function tarOptions({ date }: Release): string[] {
  return ['--format=gnu', '--sort=name', '--numeric-owner', `--mtime=${date.toISOString()}`];
}

/** Writes `file` to the release directory. The image is tagged with the release's version. */
export async function writeImageArchive(release: Release, file: string, image: Image): Promise<void> {
  const layout = mkdtempSync(join(release.workDirectory, 'oci-'));
  mkdirSync(join(layout, 'blobs/sha256'), { recursive: true });
  const addBlob = (type: string, content: Buffer): Descriptor => {
    const descriptor = {
      mediaType: `${MEDIA_TYPE}.${type}`,
      digest: digestOf(content),
      size: content.length,
    };
    writeFileSync(join(layout, blobPath(descriptor)), content);
    return descriptor;
  };
  const tar = await readFile(image.layer);
  const compression = { level: release.compressionLevel, chunkSize: 1 << 20 };
  const layer = addBlob('layer.v1.tar+gzip', await promisify(gzip)(tar, compression));
  const platform = { architecture: image.architecture, os: 'linux' };
  const created = release.date.toISOString();
  const rootfs = { type: 'layers', diff_ids: [digestOf(tar)] };
  const history = [{ created, created_by: 'npm run release' }];
  const config = addBlob(
    'config.v1+json',
    json({ created, ...platform, config: image.config, rootfs, history }),
  );
  const manifest = addBlob(
    'manifest.v1+json',
    json({ schemaVersion: 2, mediaType: `${MEDIA_TYPE}.manifest.v1+json`, config, layers: [layer] }),
  );
  const tag = `${image.name}:${release.version}`;
  const annotations = {
    // containerd finds a short name only in this normalized form.
    'io.containerd.image.name': `docker.io/library/${tag}`,
    'org.opencontainers.image.ref.name': release.version,
  };
  const manifests = [{ ...manifest, platform, annotations }];
  const files = {
    'oci-layout': { imageLayoutVersion: '1.0.0' },
    'index.json': { schemaVersion: 2, mediaType: `${MEDIA_TYPE}.index.v1+json`, manifests },
    'manifest.json': [{ Config: blobPath(config), RepoTags: [tag], Layers: [blobPath(layer)] }],
  };
  for (const [name, value] of Object.entries(files)) writeFileSync(join(layout, name), json(value));
  const options = [...tarOptions(release), '--owner=0', '--group=0'];
  await runTool('tar', [...options, '-cf', resolve(release.directory, file), ...readdirSync(layout)], layout);
}

function blobPath({ digest }: Descriptor): string {
  return `blobs/${digest.replace(':', '/')}`;
}

function digestOf(content: Buffer): string {
  return `sha256:${createHash('sha256').update(content).digest('hex')}`;
}

function json(value: object): Buffer {
  return Buffer.from(JSON.stringify(value));
}
