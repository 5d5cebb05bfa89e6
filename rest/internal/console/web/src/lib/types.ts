// The answers of the REST interface. Package rest/api describes their members.

export type Config = Record<string, string>;
export type Health = 'UNHEALTHY' | 'DEGRADED' | 'STALLED' | 'IDLE' | 'STARTING' | 'HEALTHY' | 'PAUSED' | 'STOPPED';
export type State = 'RUNNING' | 'FAILED' | 'PAUSED' | 'UNASSIGNED' | 'RESTARTING' | 'STOPPED';
/** Verdict is the health, except that a healthy connector with a warning has WARNING. */
export type Verdict = Health | 'WARNING';

export type Counts = Partial<Record<Verdict, number>>;

export interface Page<T> {
  items: T[];
  total: number;
  warnings?: string[];
}

export interface Session {
  needs_login: boolean;
  logged_in: boolean;
  user?: string;
  methods: string[];
  rights: string[];
  may_create: boolean;
  has_schemas: boolean;
  has_mqtt: boolean;
}

export interface Traffic {
  rate?: number;
  lag?: number;
  delay?: number;
  records: number;
  skipped: number;
}

export interface Summary extends Traffic {
  name: string;
  type: string;
  plugin: string;
  state: State;
  health: Health;
  verdict: Verdict;
  reason?: string;
  since?: string;
  next_try?: string;
  tasks: number;
  running_tasks: number;
  failed_tasks: number;
  warning?: string;
}

export interface Task {
  id: number;
  state: State;
  worker_id: string;
  trace?: string;
  failed_record?: string;
  waiting_for?: string;
  activity?: string;
  signals?: { accepted?: string[]; failed?: Record<string, string> };
  warning?: string;
  remedy_action?: Remedy['action'];
}

export interface Subject {
  topic?: string;
  table?: string;
  column?: string;
  setting?: string;
  message?: string;
  count?: number;
}

export interface Remedy {
  action: 'rebuild' | 'rebuild-from-snapshot' | 'resync' | 'configure' | 'run-statement';
  command?: string;
  settings?: Config;
  statements?: string[];
  resync?: { tables?: string[]; topics?: string[] };
}

export interface Condition {
  code: string;
  severity: 'info' | 'warning' | 'data-loss' | 'error';
  message: string;
  subjects?: Subject[];
  count?: number;
  tasks?: number[];
  stored_at?: string;
  remedy?: Remedy;
  connector?: string;
}

export interface Capabilities {
  can_rebuild: boolean;
  can_resync: boolean;
  changes?: { topic_prefix: string; history_topic?: string; sends_rows: boolean; names_topics_by_table: boolean };
}

export interface Snapshot {
  rows: number;
  total_rows: number;
  seconds_left: number;
  tables_left: number;
  tables: { name: string; progress: number }[];
}

export interface Details extends Summary {
  status: { connector: { trace?: string }; tasks: Task[]; conditions?: Condition[] };
  capabilities: Capabilities;
  task_traffic: (Traffic & { task: number; snapshot?: Snapshot })[];
  events: StateEvent[];
  topics: string[];
  total_topics: number;
  neighbors: Summary[];
  owner?: string;
  rights: string[];
  warnings?: string[];
}

export interface StateEvent {
  at: string;
  connector: string;
  task?: number;
  state: State;
  worker: string;
  reason?: string;
}

export interface PipelineKind {
  schemes: string[];
  systems: string[]; // one for each scheme
  example?: string;
  parts: string[];
  needs?: string[];
  features?: string[]; // a source without them can only be polled
  polled_features?: string[];
}

export interface Plugin {
  name: string;
  aliases: string[];
  type: string;
  version: string;
  doc: string;
  java: boolean;
  path?: string;
  pipeline_kinds?: PipelineKind[];
  copy_settings?: Config;
  copy_needs_rows?: boolean;
}

export interface Definition {
  name: string;
  type: string;
  required: boolean;
  default_value: string | null;
  importance: string;
  documentation: string;
  group: string | null;
}

export interface Finding {
  name: string;
  errors: string[];
  warnings?: string[];
  recommended_values: string[];
}

export interface Validation {
  error_count: number;
  configs: { definition: Definition | null; value: Finding | null }[];
}

export interface Header {
  name: string;
  value: unknown;
}

export interface Alerts {
  warnings?: string[];
  rules: {
    name: string;
    severity: string;
    summary: string;
    advice: string;
    for_seconds: number;
    needs_prometheus: boolean;
  }[];
  firing: {
    id: string;
    rule: string;
    severity: string;
    connector?: string;
    pipeline?: string;
    message: string;
    since: string;
    silenced_until?: string;
  }[];
}
