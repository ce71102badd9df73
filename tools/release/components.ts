/** Describes third-party software for the SBOM and the license files. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { linkedCrates, termsOf } from './codec-crates.ts';
import type { Component } from './release.ts';

/** @throws Error if the package has no license file, which must accompany its code */
export function npmComponent(directory: string): Component {
  const manifest = readFileSync(join(directory, 'package.json'), 'utf8');
  const { name, version, license } = JSON.parse(manifest) as Record<'name' | 'version' | 'license', string>;
  const file = readdirSync(directory).find((entry) => /^licen[cs]e/i.test(entry));
  // Some packages of the AWS SDK have none. The text of their license names no copyright holder.
  if (file === undefined && license !== 'Apache-2.0') throw new Error(`${directory} has no license file`);
  const licenseText = file === undefined ? termsOf(license) : readFileSync(join(directory, file), 'utf8');
  const purl = `pkg:npm/${name.replace('@', '%40')}@${version}`;
  return { name, version, purl, license, licenseText, linked: linkedCrates(name) };
}

/** Adds the linked libraries, removes duplicates and sorts by package URL. */
export function uniqueComponents(components: readonly Component[]): Component[] {
  const all = components.flatMap((component) => [component, ...(component.linked ?? [])]);
  const byPurl = new Map(all.map((component) => [component.purl, component]));
  return [...byPurl.values()].sort((a, b) => (a.purl < b.purl ? -1 : 1));
}

/** Returns the contents of a license file. A package that is built for several architectures appears once. */
export function licenseTexts(components: readonly Component[]): string {
  const texts = uniqueComponents(components).map(
    ({ name, version, licenseText }) => `${[name, version].join(' ').trim()}\n\n${licenseText.trim()}\n`,
  );
  return [...new Set(texts)].join(`\n${'-'.repeat(80)}\n\n`);
}
