// Adds charts, sorting and search to a page that is already complete without them.
import { drawAccessMatrix } from "./access";
import { drawBars } from "./bars";
import { drawChanges } from "./changes";
import { addCopyButton } from "./copy";
import type { Chart } from "./data";
import { element } from "./dom";
import { drawGraph } from "./graph";
import { enhanceFindings, enhanceTable } from "./lists";
import { copyExactly } from "./patch";
import { expandForPrint } from "./print";
import { addSaveButton } from "./save";
import { drawSizeMatrix } from "./sizes";
import { drawTimeline } from "./timeline";
import { drawTreemap } from "./treemap";

const minWidth = 150; // hidden and collapsed frames report less

function draw(chart: Chart, width: number, signal: AbortSignal): Node[] {
  if (chart.matrix) return drawSizeMatrix(chart.matrix, chart.finding, width, signal);
  if (chart.access) return drawAccessMatrix(chart.access, chart.finding, width, signal);
  if (chart.graph) return drawGraph(chart.graph, chart.finding, width);
  if (chart.treemap) return drawTreemap(chart.treemap, chart.finding, width);
  if (chart.changes) return drawChanges(chart.changes, chart, width);
  if (chart.timeline) return drawTimeline(chart.timeline, chart.finding, width);
  if (chart.bars) return drawBars(chart.bars, chart.finding, width);
  return [];
}

function mountChart(data: Element): void {
  const chart: Chart = JSON.parse(data.textContent ?? "");
  const container = element("div", "");
  data.after(container);
  let width = 0;
  let listeners = new AbortController();
  const redraw = () => {
    if (container.clientWidth === width || container.clientWidth < minWidth) return;
    width = container.clientWidth;
    listeners.abort();
    listeners = new AbortController();
    container.replaceChildren(...draw(chart, width, listeners.signal));
  };
  addEventListener("resize", redraw);
  redraw();
}

document.querySelectorAll(".code").forEach(addCopyButton);
document.querySelectorAll(".patch .code").forEach(copyExactly);
document.querySelectorAll(".table").forEach(enhanceTable);
document.querySelectorAll(".findings").forEach(enhanceFindings);
expandForPrint();
document.querySelectorAll("figure script").forEach(mountChart);
document.querySelectorAll(".charts:has(.matrix)").forEach(addSaveButton);
document
  .querySelector(location.hash.includes("from=") ? ".matrix" : ":target")
  ?.closest("section")
  ?.scrollIntoView();
