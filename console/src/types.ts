// The messages of api/inspect/v1/inspect.proto and of etcd, as JSON. Fields that are empty are missing.
import type { Int64 } from "./api.ts";

export interface ClusterReport {
  name?: string;
  color?: string;
  version?: string;
  member?: string;
  members?: Member[];
  findings?: Finding[];
  happenings?: Happening[];
  revision?: Int64;
  compacted?: Int64;
  keys?: Int64;
  leases?: Int64;
  auth_enabled?: boolean;
  can_edit?: boolean;
  user?: string;
  root?: boolean;
  timelines?: Timeline[];
  reserves?: { failure_tolerance?: number; joiners?: Joiner[] };
}

export interface Joiner {
  name: string;
  zone?: string;
  reason: string;
  spare?: boolean;
}

export interface Timeline {
  member: string;
  ends: string[];
  reads: number[];
  writes: number[];
  read_p99: number[];
  write_p99: number[];
  sync_p99: number[];
  db_size: string[];
  failed?: number[];
  cpu?: number[];
  memory?: string[];
}

export interface Member {
  id: string;
  name?: string;
  peer_urls?: string[];
  client_urls?: string[];
  learner?: boolean;
  leader?: boolean;
  error?: string;
  version?: string;
  program?: string;
  uptime?: Int64;
  behind?: Int64;
  sync_p99?: number;
  leader_rtt?: number;
  db_size?: Int64;
  db_in_use?: Int64;
  quota?: Int64;
  disk_free?: Int64;
  clients?: Int64;
  watchers?: Int64;
  certificate_ends?: Int64;
  alarms?: string[];
  series?: Series;
  last_backup?: Int64;
  archives?: boolean;
  archive_delay?: number;
  undo_revision?: Int64;
  undo_time?: Int64;
}

export interface Series {
  end?: Int64;
  writes?: number[];
  reads?: number[];
  sync_p99?: number[];
  db_size?: number[];
}

export interface Finding {
  code: string;
  severe?: boolean;
  where?: string;
  what: string;
  advice?: string;
  values?: Record<string, string>;
  commands?: string[];
}

export interface Happening {
  time?: Int64;
  code: string;
  where?: string;
  what: string;
  values?: Record<string, string>;
}

export interface Child {
  name?: string;
  is_key?: boolean;
  keys?: Int64;
  bytes?: Int64;
  bytes_before?: Int64;
  growth_at_least?: boolean;
  top_grower?: string;
  reads?: Rate;
  writes?: Rate;
  watchers?: Int64;
}

export interface Rate {
  per_second?: number;
  error?: number;
  top_user?: string;
}

export interface TreePage {
  children?: Child[];
  rest?: Child;
  next?: string;
  total?: Child;
  revision?: Int64;
  sizes_since?: Int64;
  rates_since?: Int64;
  missing?: string[];
}

export interface Row {
  key: string;
  size?: Int64;
  create_revision?: Int64;
  mod_revision?: Int64;
  version?: Int64;
  lease?: Int64;
}

export interface KeysPage {
  rows?: Row[];
  position?: Int64;
  count?: Int64;
  bytes?: Int64;
  revision?: Int64;
}

export interface SearchBatch {
  hits?: { row: Row; excerpt?: string; in_value?: boolean }[];
  searched?: Int64;
  count?: Int64;
  next?: string;
  done?: boolean;
}

export interface Version {
  revision: string;
  time?: Int64;
  user?: string;
  address?: string;
  reason?: string;
  size?: Int64;
  deleted?: boolean;
  value?: string;
  lease?: Int64;
  version?: Int64;
  ending?: "UNKNOWN" | "DELETED" | "REVOKED" | "EXPIRED" | "LEASE_ENDED";
  other_user?: boolean;
}

export interface HistoryPage {
  versions?: Version[];
  compacted?: Int64;
  more?: boolean;
}

export interface Watcher {
  member?: string;
  user?: string;
  address?: string;
  key?: string;
  range_end?: string;
  since?: Int64;
  delivered?: Int64;
  waiting?: Int64;
  delivery?: "SENT" | "PENDING" | "BEGAN_LATER" | "FILTERED";
}

export interface WatchersPage {
  watchers?: Watcher[];
  newest?: Int64;
  count?: Int64;
  missing?: string[];
}

export interface Lease {
  id: string;
  ttl?: Int64;
  left?: Int64;
  key_count?: Int64;
  keys?: string[];
  owner?: string;
}

export interface LeasesPage {
  leases?: Lease[];
  count?: Int64;
}

export interface Change {
  time?: Int64;
  revision?: Int64;
  key?: string;
  deleted?: boolean;
  created?: boolean;
  size?: Int64;
  lease?: Int64;
  ending?: Version["ending"];
}

export interface EventBatch {
  changes?: Change[];
  count?: Int64;
  revision?: Int64;
  compacted?: boolean;
}

export interface Interval {
  key?: string;
  range_end?: string;
}

export interface Grant extends Interval {
  role?: string;
  permission?: string;
}

export interface AccessAnswer {
  allowed?: boolean;
  by?: Grant;
  users?: { user: string; by?: Grant }[];
  user_count?: Int64;
  readable?: Interval[];
  writable?: Interval[];
}

export interface AuditPage {
  lines?: string[];
  without?: string[];
  missing?: string[];
  more?: boolean;
}

/** KeyValue is a key of etcd's API with its value. */
export interface KeyValue {
  key: string;
  value?: string;
  create_revision?: Int64;
  mod_revision?: Int64;
  version?: Int64;
  lease?: Int64;
}

export interface RangeAnswer {
  header: { revision?: Int64 };
  kvs?: KeyValue[];
  count?: Int64;
}

export interface GroupsPage {
  groups?: Group[];
  more?: boolean;
}

export interface Group {
  name?: string;
  participants?: Participant[];
  drained?: Participant[];
  ambiguous?: boolean;
  count?: Int64;
}

export interface Participant {
  key?: string;
  state?: "HOLDER" | "LEADER" | "WAITING" | "INSTANCE";
  value?: string;
  create_revision?: Int64;
  lease?: Int64;
  ttl?: Int64;
  left?: Int64;
  owner?: string;
  addresses?: string[];
  metadata?: Record<string, string>;
  layout?: string;
  drainable?: boolean;
}
