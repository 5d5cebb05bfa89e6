// The systems behind the schemes of URLs. A system may have several variants, such as one for each kind of storage.
import { t } from './language';
import type { PipelineFile } from './pipeline';
import type { PipelineKind } from './types';

export const systemOf = (kinds: PipelineKind[], scheme: string): string =>
  kinds.flatMap(({ schemes, systems }) => systems[schemes.indexOf(scheme)] ?? [])[0] ?? '';

/** systemsOf returns an option for each system. */
export function systemsOf(kinds: PipelineKind[]): [string, string][] {
  const systems = [...new Set(kinds.flatMap(({ systems }) => systems))].sort((a, b) => a.localeCompare(b));
  return systems.map((system) => [system, system === 'file' ? t('Files in a folder') : system]);
}

/** schemesOf returns one scheme for each variant of a system. */
export const schemesOf = (kinds: PipelineKind[], system: string): string[] => [
  ...new Set(kinds.flatMap(({ schemes, systems }) => schemes[systems.indexOf(system)] ?? [])),
];

/** featuresOf returns the features that work with a source, as it gets its changes. */
export const featuresOf = (kind: PipelineKind | undefined, source: PipelineFile['source']): string[] =>
  (source.changes === 'poll' ? kind?.polled_features : kind?.features) ?? [];
