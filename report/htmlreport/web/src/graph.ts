import { Graph, layout } from "@dagrejs/dagre";
import { describeLinks } from "./access";
import type { Link } from "./data";
import { element, inspectorWidth, isWide, legend, svg } from "./dom";
import { clip, textWidth } from "./format";

/** A node or an edge, with the links that pass through it. */
interface Shape {
  name: string;
  links: Link[];
}

interface Box extends Shape {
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
    const id = `${role} ${name}`;
    const box: Box = boxes.get(id) ?? { role, name, links: [], width: Math.min(textWidth(name), maxLabelWidth) + 18, height: 28 };
    if (!box.links.includes(link)) box.links.push(link);
    boxes.set(id, box);
    graph.setNode(id, box);
    return box;
  };
  const addArrow = (from: Box, to: Box, link: Link) => {
    const ends = [`${from.role} ${from.name}`, `${to.role} ${to.name}`] as const;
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

  const choices = graph.boxes.toSorted((a, b) => b.role.localeCompare(a.role));
  const picker = element("select", "", ...choices.map((box) => new Option(`${box.role === "target" ? "To" : "From"} ${box.name}`)));
  const details = element("div", "");
  details.ariaLive = "polite";
  const inspector = element("div", "inspector", element("div", "controls", element("label", "", "Show access", picker)), details);
  const select = (selected: Shape | undefined) => {
    if (!selected) return;
    for (const [shape, node] of shapes) {
      const onPath = shape.links.some((link) => selected.links.includes(link));
      node.classList.toggle("selected", shape === selected || (onPath && node.classList.contains("edge")));
    }
    picker.selectedIndex = choices.indexOf(selected as Box);
    details.replaceChildren(element("h3", "", selected.name), ...describeLinks(selected.links));
  };
  for (const [shape, node] of shapes) {
    node.addEventListener("click", () => {
      select(shape);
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
