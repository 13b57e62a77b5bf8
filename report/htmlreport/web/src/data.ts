// The data that Go embeds in the page. chart.go, access.go and lists.go document the fields.

export interface Chart {
  finding: string;
  matrix?: Matrix;
  access?: AccessMatrix;
  graph?: Link[];
  treemap?: Tile;
  changes?: SizeChange[];
  timeline?: Timeline;
  bars?: Bar[];
  limit?: number;
  above?: number;
}

export interface Matrix {
  rows: string[];
  proxies: number[];
  columns: string[];
  max: number;
  cells: MatrixCell[];
  texts: string[];
}

export interface MatrixCell {
  row: number;
  column: number;
  bytes: number;
  services: number;
  largest: [text: number, bytes: number][];
  importedBy: number[];
  explain: [client: number, target: number];
}

export interface Link {
  target: string;
  clients: string;
  access: "all" | "some" | "unknown";
  allowed: string;
  tls: string;
  path?: string[];
  policies?: string[];
  change?: "lost" | "narrowed" | "gained";
  sources?: string[];
  gateway?: string;
  members?: string[];
}

export interface AccessMatrix {
  rows: string[];
  columns: string[];
  cells: AccessCell[];
  links: Link[];
}

export interface AccessCell {
  row: number;
  column: number;
  targets: number;
  links: number[];
  omitted: number;
}

export interface Tile {
  name: string;
  bytes?: number;
  children?: Tile[];
}

export interface SizeChange {
  workload: string;
  proxies: number;
  before: number;
  after: number;
}

export interface Bar {
  label: string;
  bytes: number;
}

export interface Timeline {
  unit: string;
  series: { name: string; points: [seconds: number, value: number][] }[];
  limit: number;
  limitLabel: string;
  peak: number;
}

export interface NameLists {
  names: string[];
  ranges: [first: number, last: number][][];
}
