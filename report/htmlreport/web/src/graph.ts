import { Graph, layout } from "@dagrejs/dagre";
import { describeLinks, isGroup } from "./access";
import type { Link } from "./data";
import { element, inspectorWidth, isWide, legend, svg } from "./dom";
import { clip, textWidth } from "./format";

/** A node or an edge, with the links that pass through it. */
interface Shape {
  name: string;
  links: Link[];
}

interface Box extends Shape {
  id: string;
  /** The workloads that a client stands for. */
  members: string[];
  role: "client" | "gateway" | "target";
  width: number;
  height: number;
  x?: number;
  y?: number;
}

interface Arrow extends Shape {
  from: Box;
  to: Box;
  /** The number of columns that the arrow advances. */
  minlen: number;
  points?: { x: number; y: number }[];
}

const maxLabelWidth = 240;

/** The marks of the text report, so that a change does not depend on color alone. */
const marks = { lost: "−", narrowed: "~", gained: "+" };

/** Returns the change that all links share, if any. */
function changeOf(links: Link[]): string {
  return links.every((link) => link.change === links[0]?.change) ? (links[0]?.change ?? "") : "";
}

/** Places clients on the left, gateways in the middle and destinations on the right. */
function arrange(links: Link[]): { boxes: Box[]; arrows: Arrow[]; width: number; height: number } {
  const graph = new Graph().setGraph({ rankdir: "LR", nodesep: 10, edgesep: 6, ranksep: 70, marginx: 2, marginy: 2 });
  const boxes = new Map<string, Box>();
  const arrows = new Map<string, Arrow>();
  const addBox = (role: Box["role"], name: string, link: Link) => {
    // Different groups can have the same abbreviated name.
    const members = role === "client" && isGroup(link) ? (link.members ?? []) : [name];
    const id = `${role} ${name} ${members}`;
    const width = Math.min(textWidth(name), maxLabelWidth) + 18;
    const box: Box = boxes.get(id) ?? { id, role, name, members, links: [], width, height: 28 };
    if (!box.links.includes(link)) box.links.push(link);
    boxes.set(id, box);
    graph.setNode(id, box);
    return box;
  };
  const addArrow = (from: Box, to: Box, link: Link) => {
    const ends = [from.id, to.id] as const;
    const id = JSON.stringify(ends);
    const minlen = from.role === "client" && to.role === "target" ? 2 : 1;
    const arrow: Arrow = arrows.get(id) ?? { name: `${from.name} → ${to.name}`, links: [], from, to, minlen };
    arrow.links.push(link);
    arrows.set(id, arrow);
    graph.setEdge(...ends, arrow);
  };
  for (const link of links) {
    const target = addBox("target", link.change ? `${marks[link.change]} ${link.target}` : link.target, link);
    const gateway = link.gateway ? addBox("gateway", link.gateway, link) : undefined;
    for (const source of link.sources ?? []) addArrow(addBox("client", source, link), gateway ?? target, link);
    if (gateway) addArrow(gateway, target, link);
  }
  for (const box of boxes.values()) {
    box.width = Math.max(...[...boxes.values()].filter((other) => other.role === box.role).map((other) => other.width));
  }
  layout(graph);
  return { boxes: [...boxes.values()], arrows: [...arrows.values()], width: graph.graph().width ?? 0, height: graph.graph().height ?? 0 };
}

function drawBox({ name, role, links, width, height, x = 0, y = 0 }: Box): SVGElement {
  return svg(
    "g",
    { class: `node ${role} ${role === "target" ? changeOf(links) : ""}` },
    svg("title", {}, name),
    svg("rect", { x: x - width / 2, y: y - height / 2, width, height, rx: role === "client" ? 14 : 4 }),
    svg("text", { x, y }, clip(name, maxLabelWidth)),
  );
}

/** Draws a curve between the sides of two boxes. An arrow that skips the gateways passes them where the layout leaves room. */
function drawArrow({ name, links, from, to, points = [] }: Arrow): SVGElement {
  const skipsRank = from.role === "client" && to.role === "target";
  const stops = [
    { x: (from.x ?? 0) + from.width / 2, y: from.y ?? 0 },
    ...(skipsRank ? points.slice(points.length >> 1, (points.length >> 1) + 1) : []),
    { x: (to.x ?? 0) - to.width / 2 - 2, y: to.y ?? 0 },
  ];
  const d = stops
    .map(({ x, y }, i) => {
      const previous = stops[i - 1];
      return previous ? `C${(previous.x + x) / 2},${previous.y} ${(previous.x + x) / 2},${y} ${x},${y}` : `M${x},${y}`;
    })
    .join("");
  const access = (["all", "some", "unknown"] as const).find((level) => links.some((link) => link.access === level));
  const plaintext = links.some((link) => (to.role === "gateway" ? link.tls.startsWith("plaintext") : link.tls.endsWith("plaintext")));
  return svg(
    "g",
    { class: `edge ${access ?? changeOf(links)} ${plaintext ? "plaintext" : ""}` },
    svg("title", {}, name),
    svg("path", { d, class: "target-area" }),
    svg("path", { d, class: "line", "marker-end": "url(#arrow)" }),
  );
}

/** An entry of the picker. */
interface Choice extends Shape {
  label: string;
  /** The node that was chosen, unless the workload appears only in groups. */
  box?: Box;
  /** The client nodes whose access applies. Without them, the access of every client applies. */
  clients?: Box[];
}

/** Lists the nodes, and then the workloads without a node. A client also has the access of each group that contains it. */
function choicesOf(boxes: Box[]): Choice[] {
  const clients = boxes.filter((box) => box.role === "client");
  const members = clients.map((box) => new Set(box.members));
  const from = (name: string, workloads: string[], box?: Box): Choice => {
    const groups = clients.filter((_, i) => workloads.every((workload) => members[i]?.has(workload)));
    return { name, label: `From ${name}`, box, clients: groups, links: [...new Set(groups.flatMap((group) => group.links))] };
  };
  const nodes = boxes
    .toSorted((a, b) => b.role.localeCompare(a.role))
    .map((box) => {
      if (box.role === "client") return from(box.name, box.members, box);
      return { name: box.name, label: `${box.role === "target" ? "To" : "From"} ${box.name}`, box, links: box.links };
    });
  const others = new Set(clients.flatMap((box) => box.members));
  for (const box of clients) others.delete(box.name);
  return [...nodes, ...[...others].sort().map((workload) => from(workload, [workload]))];
}

/** Draws clients, gateways and destinations as a graph, with the details of the selected node or edge. */
export function drawGraph(links: Link[], label: string, width: number): Node[] {
  const graph = arrange(links);
  const shapes = new Map<Shape, SVGElement>([
    ...graph.arrows.map((arrow) => [arrow, drawArrow(arrow)] as const),
    ...graph.boxes.map((box) => [box, drawBox(box)] as const),
  ]);
  const marker = svg(
    "marker",
    { id: "arrow", viewBox: "0 0 8 8", refX: 7, refY: 4, markerWidth: 8, markerHeight: 8, markerUnits: "userSpaceOnUse" },
    svg("path", { d: "M0,0L8,4L0,8z" }),
  );
  const shown = Math.min(graph.width, isWide(width) ? width - inspectorWidth : width);
  const viewBox = `0 0 ${graph.width} ${graph.height}`;
  const image = svg("svg", { class: "graph", role: "img", "aria-label": label, width: shown, viewBox }, marker, ...shapes.values());

  const choices = choicesOf(graph.boxes);
  const picker = element("select", "", ...choices.map((choice) => new Option(choice.label)));
  const details = element("div", "");
  details.ariaLive = "polite";
  const inspector = element("div", "inspector", element("div", "controls", element("label", "", "Show access", picker)), details);
  const select = (selected: Choice | undefined) => {
    if (!selected) return;
    const applies = (box: Box) => box.role !== "client" || (selected.clients?.includes(box) ?? true);
    for (const arrow of graph.arrows) {
      const onPath = applies(arrow.from) && arrow.links.some((link) => selected.links.includes(link));
      shapes.get(arrow)?.classList.toggle("selected", onPath);
    }
    for (const box of graph.boxes) shapes.get(box)?.classList.toggle("selected", box === selected.box || !!selected.clients?.includes(box));
    picker.selectedIndex = choices.indexOf(selected);
    details.replaceChildren(element("h3", "", selected.name), ...describeLinks(selected.links));
  };
  for (const [shape, node] of shapes) {
    node.addEventListener("click", () => {
      select(choices.find((choice) => choice.box === shape) ?? { name: shape.name, label: shape.name, links: shape.links });
      inspector.scrollIntoView({ block: "nearest" });
    });
  }
  picker.addEventListener("change", () => select(choices[picker.selectedIndex]));
  select(choices[0]);

  const key = links[0]?.change
    ? legend(...Object.entries(marks).map(([change, mark]) => element("span", change, `${mark} Access ${change}`)))
    : legend("── All requests", "– – Some requests", "··· Unknown", element("span", "plaintext", "── Plaintext"));
  return [element("div", "matrix", element("div", "", image, key), inspector)];
}
