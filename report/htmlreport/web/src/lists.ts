import { element } from "./dom";
import { integer } from "./format";
import { NameList, readLists } from "./names";
import { whilePrinting } from "./print";

const pageSize = 15;
const collator = new Intl.Collator("en", { numeric: true });

/** A row or a finding. */
interface Item {
  node: Element;
  /** The searchable text in lower case. It is read on first use. */
  text?: string;
  lists: NameList[];
}

/** Separates the text of elements, so that a word never matches across two cells. */
function searchText(node: Node): string {
  if (node instanceof Element && node.matches(".names, button")) return "";
  return node.hasChildNodes() ? [...node.childNodes].map(searchText).join("\n") : (node.textContent ?? "").toLowerCase();
}

function matches(item: Item, word: string): boolean {
  item.text ??= searchText(item.node);
  return item.text.includes(word) || item.lists.some((list) => list.includes(word));
}

/** Adds search and paging to a long list. The returned function redraws it after the items were reordered. */
function makeSearchable(anchor: Element, parent: Element, items: Item[], severity?: HTMLSelectElement): () => void {
  const search = element("input", "");
  search.type = "search";
  search.placeholder = "Search";
  search.ariaLabel = `Search ${anchor.ariaLabel ?? "findings"}`;
  const status = element("output", "muted");
  const showAll = element("button", "", "Show all");
  let limit = pageSize;
  let isPrinting = false;
  const redraw = () => {
    const words = search.value.toLowerCase().split(/\s+/).filter(Boolean);
    const selected = severity?.value ? items.filter((item) => item.node.classList.contains(severity.value)) : items;
    const found = selected.filter((item) => words.every((word) => matches(item, word)));
    const shown = isPrinting ? found : found.slice(0, limit);
    for (const list of shown.flatMap((item) => item.lists)) list.show(words);
    parent.replaceChildren(...shown.map((item) => item.node));
    status.value = `Showing ${integer(shown.length)} of ${integer(found.length)}`;
    showAll.hidden = found.length <= limit;
  };
  search.addEventListener("input", redraw);
  severity?.addEventListener("change", redraw);
  showAll.addEventListener("click", () => {
    limit = items.length;
    redraw();
    search.focus();
  });
  whilePrinting((printing) => {
    isPrinting = printing;
    redraw();
  });
  const needsControls = items.length > 5 || severity || (items.length > 1 && items.some((item) => item.lists.length > 0));
  if (needsControls) anchor.before(element("div", "controls", search, severity ?? "", status, showAll));
  redraw();
  return redraw;
}

/** Returns a filter if the findings differ in severity. */
function severityPicker(findings: Element[]): HTMLSelectElement | undefined {
  const options = ["error", "warning", "info"].flatMap((severity) => {
    const n = findings.filter((finding) => finding.classList.contains(severity)).length;
    return n > 0 ? new Option(`${severity} (${integer(n)})`, severity) : [];
  });
  if (options.length < 2) return undefined;
  const picker = element("select", "", new Option("All severities", ""), ...options);
  picker.ariaLabel = "Severity";
  return picker;
}

export function enhanceFindings(list: Element): void {
  const findings = [...list.children];
  const items = findings.map((node) => ({ node, lists: [] }));
  makeSearchable(list, list, items, list.matches(".severities") ? severityPicker(findings) : undefined);
}

export function enhanceTable(wrapper: Element): void {
  const body = wrapper.querySelector("tbody");
  if (!body) return;
  const headers = [...wrapper.querySelectorAll("th")];
  const labels = headers.map((header) => header.textContent ?? "");
  const names = readLists(wrapper);
  const rows = [...body.rows].map((node) => {
    const cells = [...node.cells];
    // On a narrow screen, each row is a card whose cells repeat their headers.
    for (const [column, cell] of cells.entries()) cell.dataset.label = labels[column];
    const lists = cells.filter((cell) => cell.dataset.list).map((cell) => new NameList(cell, names(Number(cell.dataset.list))));
    return { node, lists };
  });
  wrapper.classList.toggle("cards", headers.length > 2);
  const redraw = makeSearchable(wrapper, body, rows);
  for (const [column, header] of headers.entries()) {
    const numeric = header.classList.contains("number");
    const value = (cell?: HTMLElement) => Number(cell?.dataset.n || cell?.textContent?.replaceAll(",", ""));
    const compare = (a?: HTMLElement, b?: HTMLElement) =>
      numeric ? value(a) - value(b) : collator.compare(a?.textContent ?? "", b?.textContent ?? "");
    const button = element("button", "", ...header.childNodes);
    header.append(button);
    button.addEventListener("click", () => {
      const descending = header.ariaSort ? header.ariaSort === "ascending" : numeric;
      for (const other of headers) other.ariaSort = null;
      header.ariaSort = descending ? "descending" : "ascending";
      rows.sort((a, b) => compare(a.node.cells[column], b.node.cells[column]) * (descending ? -1 : 1));
      redraw();
    });
  }
}
