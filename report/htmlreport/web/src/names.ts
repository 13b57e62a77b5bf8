// The complete lists behind abbreviated cells, such as "7 workloads (a, b, ...)".
import type { NameLists } from "./data";
import { element } from "./dom";
import { integer } from "./format";

/** The names of one list, which many cells can share. */
interface Names {
  size: number;
  all(): string[];
  /** Returns the names that contain a word in lower case. */
  containing(word: string): string[];
}

/** Returns a function that looks up the lists of a table by their index. */
export function readLists(table: Element): (index: number) => Names {
  const { names, ranges }: NameLists = JSON.parse(table.querySelector("script")?.textContent ?? '{"names":[],"ranges":[]}');
  // The names are searched once for each word, instead of once for each list.
  const found = new Map<string, number[]>();
  const indexesOf = (word: string) => {
    const indexes = found.get(word) ?? names.flatMap((name, i) => (name.toLowerCase().includes(word) ? i : []));
    found.set(word, indexes);
    return indexes;
  };
  return (index) => {
    const runs = ranges[index] ?? [];
    const isMember = (i: number) => runs.some(([first, last]) => first <= i && i <= last);
    return {
      size: runs.reduce((sum, [first, last]) => sum + last - first + 1, 0),
      all: () => runs.flatMap(([first, last]) => names.slice(first, last + 1)),
      containing: (word) =>
        indexesOf(word)
          .filter(isMember)
          .map((i) => names[i] ?? ""),
    };
  };
}

const shownMatches = 3;
/** A longer list is filled in only when the reader opens it. */
const eagerNames = 50;

/** Adds the complete list to a cell, and names the hidden entries that match a search. */
export class NameList {
  private readonly text: string;
  private note?: HTMLElement;

  constructor(
    private readonly cell: HTMLElement,
    private readonly names: Names,
  ) {
    this.text = cell.textContent ?? "";
  }

  includes(word: string): boolean {
    return this.names.containing(word).length > 0;
  }

  show(words: string[]): void {
    this.note ??= this.mount();
    const found = new Set(words.filter((word) => !this.text.toLowerCase().includes(word)).flatMap((word) => this.names.containing(word)));
    const more = found.size > shownMatches ? ", ..." : "";
    this.note.textContent = found.size > 0 ? `Includes ${[...found].slice(0, shownMatches).join(", ")}${more}` : "";
  }

  private mount(): HTMLElement {
    const list = element("div", "");
    const details = element("details", "", element("summary", "", `List all ${integer(this.names.size)}`), list);
    const fill = () => {
      list.textContent = this.names.all().join(", ");
    };
    if (this.names.size <= eagerNames) fill();
    else details.className = "long";
    details.addEventListener("toggle", fill, { once: true });
    const note = element("b", "");
    this.cell.append(element("div", "names", note, details));
    return note;
  }
}
