import { cell, frame } from "@observablehq/plot";
import { element, image, inspectorWidth, isWide } from "./dom";
import { clip, textWidth } from "./format";

interface Cell {
  row: number;
  column: number;
}

/** A matrix of client namespaces and service namespaces. */
export interface MatrixModel<C extends Cell> {
  rows: string[];
  columns: string[];
  cells: C[];
  /** The value with the darkest shade. */
  max: number;
  /** What a row consists of, in the singular and the plural. */
  subject: string;
  subjects: string;
  legend: string;
  /** Selects the color of the cells. */
  className?: string;
  /** Set if the values are counts, for which one must look clearly different from none. */
  hasCounts?: boolean;
  format(value: number): string;
  value(c: C): number;
  tooltip(c: C): string;
  describe(c?: C): Node[];
}

function drawGrid<C extends Cell>(matrix: MatrixModel<C>, label: string, width: number): Element {
  const dense = matrix.columns.length > 24;
  const fontSize = dense ? 10 : 12;
  const longest = Math.max(...[...matrix.rows, ...matrix.columns].map((name) => textWidth(name, fontSize)));
  const labelWidth = Math.min(longest, width / 5);
  const marginLeft = labelWidth + 32;
  const step = Math.min(104, (width - marginLeft - 2) / matrix.columns.length);
  const rowHeight = Math.min(step, 52);
  const rotated = labelWidth + 6 > step;
  const marginTop = rotated ? labelWidth + 32 : 44;
  const axis = (names: string[]) => ({
    domain: [...names.keys()],
    ticks: [...names.keys()].filter((i) => (names.length - 1 - i) % Math.ceil(fontSize / rowHeight) === 0),
    tickFormat: (i: number) => clip(names[i] ?? "", labelWidth, fontSize),
    tickSize: 0,
    padding: 0,
    round: false,
  });
  const svg = image(label, {
    width: marginLeft + step * matrix.columns.length + 2,
    height: marginTop + rowHeight * matrix.rows.length + 10,
    marginLeft,
    marginTop,
    marginRight: 2,
    marginBottom: 10,
    x: { ...axis(matrix.columns), axis: "top", label: "Service namespace", tickRotate: rotated ? -90 : 0 },
    y: { ...axis(matrix.rows), label: `${matrix.subject} namespace` },
    opacity: { domain: [0, matrix.max], range: [matrix.hasCounts ? 0.5 : 0.12, 1], clamp: true },
    marks: [
      frame({ fill: "var(--page)" }),
      cell(matrix.cells, {
        className: "cells",
        x: "column",
        y: "row",
        inset: dense ? 0.3 : 1,
        fill: "var(--tone)",
        fillOpacity: (c: C) => matrix.value(c),
        title: (c: C) => `${matrix.rows[c.row]} → ${matrix.columns[c.column]}\n${matrix.tooltip(c)}`,
      }),
    ],
  });
  svg.classList.toggle("dense", dense);
  return svg;
}

/** Draws the matrix with an inspector for the selected cell. The selection is stored in the URL fragment. */
export function drawMatrix<C extends Cell>(matrix: MatrixModel<C>, label: string, width: number, signal: AbortSignal): Node[] {
  const beside = isWide(width);
  const svg = drawGrid(matrix, label, beside ? width - inspectorWidth : width);
  const rects = [...svg.querySelectorAll(".cells rect")];
  const picker = (names: string[]) => element("select", "", ...names.map((name) => new Option(name, name)));
  const [from, to] = [picker(matrix.rows), picker(matrix.columns)];
  const details = element("div", "");
  details.ariaLive = "polite";

  const show = () => {
    const selected = matrix.cells.findIndex((c) => c.row === from.selectedIndex && c.column === to.selectedIndex);
    for (const [i, rect] of rects.entries()) rect.classList.toggle("selected", i === selected);
    details.replaceChildren(...matrix.describe(matrix.cells[selected]));
  };
  const pick = (c: C | undefined) => {
    from.selectedIndex = c?.row ?? 0;
    to.selectedIndex = c?.column ?? 0;
  };
  const save = () => {
    location.hash = new URLSearchParams({ from: from.value, to: to.value }).toString();
  };
  const restore = () => {
    const fragment = new URLSearchParams(location.hash.slice(1));
    const [row, column] = [matrix.rows.indexOf(fragment.get("from") ?? ""), matrix.columns.indexOf(fragment.get("to") ?? "")];
    if (row < 0 || column < 0) return;
    from.selectedIndex = row;
    to.selectedIndex = column;
    show();
  };
  for (const [i, rect] of rects.entries()) {
    rect.addEventListener("click", () => {
      pick(matrix.cells[i]);
      show();
      save();
      details.parentElement?.scrollIntoView({ block: "nearest" });
    });
  }
  from.addEventListener("change", save);
  to.addEventListener("change", save);
  addEventListener("hashchange", restore, { signal });
  // Matrices that are side by side start with the same cell, the first one on the diagonal.
  const initial = (c: C) => (beside ? matrix.value(c) === matrix.max : matrix.rows[c.row] === matrix.columns[c.column]);
  pick(matrix.cells.find(initial) ?? matrix.cells[0]);
  show();
  restore();

  const ticks = matrix.hasCounts ? [1, matrix.max] : [0, matrix.max / 2, matrix.max];
  const ramp = element("div", matrix.hasCounts ? "ramp counts" : "ramp", ...ticks.map((tick) => element("span", "", matrix.format(tick))));
  const pickers = element("div", "controls", element("label", "", `${matrix.subjects} in`, from), element("label", "", "Services in", to));
  const grid = element("div", matrix.className ?? "", svg, element("div", "legend", matrix.legend, ramp));
  return [element("div", "matrix", grid, element("div", "inspector", pickers, details))];
}
