import { rect, text } from "@observablehq/plot";
import { type HierarchyRectangularNode, hierarchy, treemap } from "d3-hierarchy";
import type { Tile } from "./data";
import { image } from "./dom";
import { bytes, clip, integer, textWidth } from "./format";

type Box = HierarchyRectangularNode<Tile>;

const height = 420;
const minLabelSize = 40;
const lineHeight = 15;

function labelOf(box: Box): string {
  const namespace = box.parent?.data.name ?? "";
  const name = box.data.name.split(`.${namespace}.svc.`)[0] ?? "";
  const width = box.x1 - box.x0 - 12;
  const lines = [clip(name, width), bytes(box.value ?? 0), namespace].slice(0, Math.floor((box.y1 - box.y0 - 10) / lineHeight));
  return lines.filter((line) => textWidth(line) <= width).join("\n");
}

/** Draws tiles without padding, so that every area is proportional to its bytes. */
export function drawTreemap(data: Tile, label: string, width: number): Node[] {
  const tree = hierarchy(data)
    .sum((tile) => tile.bytes ?? 0)
    .sort((a, b) => (b.value ?? 0) - (a.value ?? 0));
  const root = treemap<Tile>().size([width, height])(tree);
  const bounds = { x1: "x0", x2: "x1", y1: "y0", y2: "y1", stroke: "var(--card)" };
  const labeled = root.leaves().filter((box) => Math.min(box.x1 - box.x0, box.y1 - box.y0) >= minLabelSize);
  return [
    image(label, {
      width,
      height,
      margin: 0,
      x: { type: "identity", axis: null },
      y: { type: "identity", axis: null },
      color: { type: "categorical", domain: root.children?.map((box) => box.data.name) },
      marks: [
        rect(root.leaves(), {
          ...bounds,
          className: "tiles",
          fill: (box: Box) => box.parent?.data.name,
          fillOpacity: 0.38,
          title: (box: Box) => `${box.data.name}\n${box.parent?.data.name}\n${integer(box.value ?? 0)} bytes`,
        }),
        rect(root.children, { ...bounds, strokeWidth: 5 }),
        text(labeled, {
          x: "x0",
          y: "y0",
          dx: 8,
          dy: 9,
          text: labelOf,
          frameAnchor: "top-left",
          lineHeight: lineHeight / 12,
          pointerEvents: "none",
        }),
      ],
    }),
  ];
}
