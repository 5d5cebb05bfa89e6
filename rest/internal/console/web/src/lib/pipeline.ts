// The responses and the file of pipelines. Package rest/api describes their members.
import type { Condition, Page, State } from './types';

export type TableStateName = 'failed' | 'paused' | 'resyncing' | 'loading' | 'streaming' | 'dropped';

export type TableVerdict =
  | 'equal'
  | 'repaired'
  | 'differs'
  | 'altered'
  | 'missing'
  | 'undecided'
  | 'resyncing'
  | 'halted'
  | 'unreachable'
  | 'failed'
  | 'skipped';

/** Side is the source or a target. */
export interface Side {
  name: string;
  connector: string;
  url: string;
  state: State;
  problem?: string;
  unreachable?: boolean;
  stalled?: boolean;
  lag_ms: number;
  troubled_tables?: number;
  failed_tables?: number;
  unread_bytes?: number;
  retained_bytes?: number;
  traffic?: { writes: number; reads: number; bytes_written: number; bytes_read: number; writes_per_minute: number };
  conditions?: Condition[];
}

export interface Pipeline {
  name: string;
  state: TableStateName | 'deleting' | 'cut_over';
  paused?: boolean;
  source: Side;
  targets: Side[];
  counts: Partial<Record<TableStateName, number>>;
  starting_tables?: number;
  lag_ms: number;
  problems?: string[];
  backlog?: { bytes?: number; used_ratio: number; left_ms?: number };
}

/** Progress is that of one load, or of all loads of a pipeline. */
export interface Progress {
  rows: number;
  expected_rows?: number;
  ranges?: number;
  expected_ranges?: number;
}

export interface TableInTarget extends Progress {
  name: string;
  topic: string;
  target: string;
  state: TableStateName;
  cause?: string;
  failure?: string;
  lag_ms: number;
  commit_interval_ms?: number;
  files?: { data_files: number; delete_files: number; deleted_ratio: number; maintained_at_ms?: number };
  starting?: boolean;
  behind?: boolean;
  waiting?: boolean;
  compared?: boolean;
  why_loaded?: string;
  needs_approval?: boolean;
  waiting_columns?: { name: string; reason: string }[];
  retry?: 'due' | 'none';
  visible_rows?: 'complete' | 'incomplete';
  remedy?: 'resume' | 'resync' | 'skip_waiting';
  verified?: { at_ms: number; verdict: TableVerdict; wrong?: boolean };
}

export interface PipelineTables extends Page<TableInTarget> {
  pipeline: Pipeline;
  troubled: number;
  loads: Progress & { tables: number; waiting: number };
}

export interface TableEvent {
  at: string;
  pipeline: string;
  table: string;
  target: string;
  kind: Exclude<TableStateName, 'loading'> | 'resynced';
  cause?: string;
}

export interface TableVerification {
  table: string;
  topic: string;
  target: string;
  verdict: TableVerdict;
  cause?: string;
  missing?: number;
  extra?: number;
  changed?: number;
  columns?: Record<string, number>;
  exceptions?: { column?: string; reason: string }[];
}

export interface Verification {
  id: string;
  state: 'running' | 'done' | 'cancelled';
  done: number;
  total: number;
  equal: boolean;
  tables?: TableVerification[];
  not_replicated?: string[];
}

// The types of a file name only the keys that the forms change. All other keys are kept as they are.

export interface Rule {
  match: string;
  exclude?: string[];
  mask?: Record<string, string>;
}

export interface Target {
  url: string;
  mode?: string;
  tables?: string[];
  adopt?: string[];
  schema?: string;
  consistency?: string;
}

export interface PipelineFile {
  name: string;
  source: { url: string; replica_identity?: string; changes?: string; every?: string };
  sources?: Record<string, PipelineFile['source']>;
  tables?: Rule[];
  documents?: object;
  targets: Record<string, Target>;
}

export interface PlannedReplica {
  table?: string;
  action: 'create' | 'adopt' | 'keep' | 'alter' | 'resync' | 'pause';
  cause?: string;
  columns?: { name: string; type: string; source?: string; converted?: boolean; losses?: string[] }[];
}

export interface PlannedTable {
  name: string;
  rows: number;
  bytes: number;
  key?: string[];
  columns?: { name: string; type?: string; rule?: string }[];
  slow_load?: string;
  problem?: string;
  targets?: Record<string, PlannedReplica>;
}

export interface PlanMessage {
  subject: string;
  message: string;
}

export interface Plan {
  exists: boolean;
  ok: boolean;
  problems?: PlanMessage[];
  warnings?: PlanMessage[];
  tables: PlannedTable[];
  left_out?: { name: string; reason: string }[];
  source_changes?: { kind: string; name: string; detail?: string }[];
}

export const sidesOf = (pipeline: Pipeline) => [pipeline.source, ...pipeline.targets];

export const isLoading = ({ state, starting }: TableInTarget) =>
  (state === 'loading' && !starting) || state === 'resyncing';

/** countsOf returns how many tables are in each state. The API counts those that are only starting as loading. */
export const countsOf = ({ counts, starting_tables: starting = 0 }: Pipeline) => ({
  ...counts,
  loading: (counts.loading ?? 0) - starting,
  starting,
});

/** nameLike returns a name for a pipeline or a target that is like a part of a URL. */
export const nameLike = (part = '') =>
  part
    .replace(/\$\{[^}]*\}|[^\w-]+/g, '_')
    .replace(/^[_-]+|[_-]+$/g, '')
    .slice(0, 48);

/** schemeOf returns the kind of database that a URL names: its scheme, without a part such as +http. */
export const schemeOf = (url: string) => url.match(/^\s*([a-z0-9]+)[\w+.-]*:\/\//i)?.[1].toLowerCase() ?? '';
