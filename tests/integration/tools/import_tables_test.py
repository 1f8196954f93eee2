"""gyre import reads what Python's csv and json modules write as those modules read it.

TABLES=20000 runs the long form. Each table is a function of its seed, which a failure names.
"""

import csv
import io
import json
import os
import random
import unittest
from dataclasses import dataclass

from cases import ClusterTest
from cluster import kv_pb2

TABLES = int(os.environ.get("TABLES", "200"))
SEPARATORS = {",": ",", ";": ";", "|": "|", "\t": "tab"}
WORDS = ["a", "7", "-1.5", "Zoë", "東京", " ", '"', '""', ",", ";", "|", "\t", "\n", "\r\n", "\r", "\\", "'", "{", "[", "]", "key", "value"]


def random_cell(rng):
    kind = rng.randrange(10)
    if kind == 0:
        document = rng.choice([{"key": "inner", "value": 'say "hi"'}, [{"sku": 1, "tags": ["key", "value"]}], {}, []])
        return json.dumps(document, indent=rng.choice([None, 0, 2]))
    if kind == 1:
        body = "".join(rng.randbytes(24).hex() + "=\n" for _ in range(rng.randint(1, 30)))
        return f"-----BEGIN CERTIFICATE-----\n{body}-----END CERTIFICATE-----\n"
    if kind == 2:  # A table of its own, whose lines look like rows.
        separator = rng.choice(list(SEPARATORS))
        return f"key{separator}value\n" * rng.randint(0, 1) + "".join(f"{i}{separator}0\n" for i in range(rng.choice([1, 3, 25, 400])))
    if kind < 6:
        return "".join(rng.choices(WORDS, k=rng.randint(0, 5)))
    return rng.choice(["Ada", "London", "12", "3.5", "2026-01-02"])


@dataclass
class Table:
    """The key is in the column `key_at`. Every key contains the seed, so that tables can share a keyspace."""

    seed: int
    names: list
    rows: list
    key_at: int
    has_header: bool
    dialect: dict

    @classmethod
    def of(cls, seed):
        rng = random.Random(seed)
        width = rng.choice([2, 2, 3, 5])
        has_header = rng.random() < 0.5
        key_at = rng.randrange(width) if has_header else 0
        names = [f"c{i}" if has_header else str(i + 1) for i in range(width)]
        dialect = {"delimiter": rng.choice(list(SEPARATORS)), "lineterminator": rng.choice(["\n", "\r\n", "\r"]),
                   "quoting": rng.choice([csv.QUOTE_MINIMAL, csv.QUOTE_ALL, csv.QUOTE_NONNUMERIC, csv.QUOTE_NONE])}
        rows = [[random_cell(rng) for _ in names] for _ in range(rng.choice([1, 2, 5, 30]))]
        for number, row in enumerate(rows):
            row[key_at] = f"{row[key_at][:12]}#{number}"
            # Python quotes a line break only if the line terminator contains it, and cannot write one unquoted.
            unwritable = {csv.QUOTE_NONE: "\r\n" + dialect["delimiter"],
                          csv.QUOTE_MINIMAL: "".join(set("\r\n") - set(dialect["lineterminator"]))}.get(dialect["quoting"], "")
            row[:] = [cell.translate(dict.fromkeys(map(ord, unwritable))) for cell in row]
        return cls(seed, names, rows, key_at, has_header, dialect)

    def text(self, rows=None):
        file = io.StringIO(newline="")
        writer = csv.writer(file, **self.dialect, quotechar=None if self.dialect["quoting"] == csv.QUOTE_NONE else '"')
        for row in ([self.names] * self.has_header + self.rows) if rows is None else rows:
            writer.writerow([int(cell) if cell in ("7", "12") else cell for cell in row])
        return file.getvalue()

    def read(self, text, quoted):
        """The rows as Python reads them. Raises csv.Error."""
        rows = csv.reader(io.StringIO(text, newline=""), delimiter=self.dialect["delimiter"], strict=True,
                          quoting=csv.QUOTE_MINIMAL if quoted else csv.QUOTE_NONE)
        return list(rows)[self.has_header:]

    def as_stored(self, rows):
        return {row[self.key_at]: {name: cell for name, cell in zip(self.names, row) if name != self.names[self.key_at]} for row in rows}

    def is_quoted(self):
        return self.dialect["quoting"] != csv.QUOTE_NONE

    def options(self, stated):
        # Nothing in a file tells whether a cell such as "a" is quoted, so that option is always given.
        options = ["--no-quotes"] * any(not self.is_quoted() and cell.startswith('"') for row in self.rows for cell in row)
        if stated:
            options += ["--separator", SEPARATORS[self.dialect["delimiter"]], "--no-escapes"] + ["--quotes"] * self.is_quoted()
        if not self.has_header:
            options += ["--columns", ",".join(self.names)] if stated else ["--no-header"]
        return options


class Tables(ClusterTest):
    NODES = 1

    def imported(self, prefix, key_field, text, options):
        """The result of the command, and the keys that it has stored, without the prefix."""
        result = self.cluster.cli("-k", "tables", "import", "-", "--key-template", f"{prefix}/{{{key_field}}}",
                                  *options, stdin=text.encode())
        rows = self.nodes[0].kv.Range(kv_pb2.RangeRequest(keyspace="tables", prefix=f"{prefix}/".encode()), timeout=10).rows
        return result, {row.key.decode().split("/", 1)[1]: json.loads(row.values[0].value) for row in rows}

    def import_table(self, table, label, text, stated):
        return self.imported(f"{label}{table.seed}", table.names[table.key_at], text, table.options(stated))

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        created = cls.cluster.cli("keyspace", "create", "tables", "--partition-until", "/")
        assert created.code == 0, created

    def test_a_valid_table_is_read_as_python_reads_it(self):
        refused = 0
        for table in map(Table.of, range(TABLES)):
            with self.subTest(seed=table.seed):
                text = table.text()
                expected = table.as_stored(table.read(text, table.is_quoted()))
                result, stored = self.import_table(table, "stated", text, stated=True)
                self.assert_exit(0, result)
                self.assertEqual(stored, expected)
                result, stored = self.import_table(table, "detected", text, stated=False)
                if result.code != 0:
                    self.assertEqual(result.code, 2)
                    self.assertRegex(result.stderr, "--separator says which|--no-escapes|--no-quotes|with --columns")
                    refused += 1
                    continue
                self.assert_exact(table, result, stored, expected)
        print(f"without the format, {refused} of {TABLES} tables were refused")
        self.assertLess(refused, TABLES / 10)

    def assert_exact(self, table, result, stored, expected):
        # Without a header, blank last cells are the same bytes as rows that end with a separator.
        if not table.has_header and "rows end with a separator" in result.stderr:
            kept = next(iter(stored.values()))
            expected = {key: {name: cell for name, cell in value.items() if name in kept or cell.strip()}
                        for key, value in expected.items()}
        self.assertEqual(stored, expected)

    def test_joined_tables_are_exact_or_refused(self):
        accepted = 0
        for table in filter(lambda table: table.has_header, map(Table.of, range(TABLES))):
            rng = random.Random(table.seed)
            order = rng.choice([range(len(table.names)), rng.sample(range(len(table.names)), len(table.names))])
            names = list(table.names)
            if len(names) > 2 and rng.random() < 0.3:
                names[table.key_at - 1] = "renamed"
            rows = [[cell + "b" * (i == table.key_at) for i, cell in enumerate(row)] for row in table.rows]
            text = table.text() + table.text([[row[i] for i in order] for row in [names, *rows]])
            with self.subTest(seed=table.seed):
                result, stored = self.import_table(table, "joined", text, stated=False)
                self.assertIn(result.code, (0, 2))
                if result.code == 0:
                    accepted += 1
                    self.assertEqual(names, table.names)
                    self.assertEqual(stored, table.as_stored(table.rows + rows))
        self.assertGreater(accepted, TABLES / 10)

    def test_a_table_with_short_rows_is_refused(self):
        for table in filter(lambda table: len(table.rows) >= 5, map(Table.of, range(TABLES))):
            rng = random.Random(table.seed)
            rows = [list(row) for row in table.rows]
            for row in rng.sample(rows, 2):
                row[0] += "x"  # An empty line would be no row.
                row.pop()
            with self.subTest(seed=table.seed):
                result, stored = self.import_table(table, "short", table.text([table.names] * table.has_header + rows), stated=False)
                if result.code == 0:
                    self.assertFalse(table.has_header or any(row[-1].strip() for row in rows if len(row) == len(table.names)))
                else:
                    self.assertEqual(result.code, 2)

    def test_escaped_cells_are_decoded_or_refused(self):
        """As PostgreSQL's COPY writes them."""
        escapes = str.maketrans({"\\": "\\\\", "\n": "\\n", "\r": "\\r", "\t": "\\t"})
        for table in map(Table.of, range(TABLES)):
            text = "".join("\t".join(cell.translate(escapes) for cell in row) + "\n" for row in [table.names, *table.rows])
            key = table.names[table.key_at]
            with self.subTest(seed=table.seed):
                if table.has_header:
                    result, stored = self.imported(f"escaped{table.seed}", key, text, ["--escapes"])
                    self.assert_exit(0, result)
                    self.assertEqual(stored, table.as_stored(table.rows))
                elif "\\" in text:
                    result, _ = self.imported(f"escaped{table.seed}", key, text, ["--skip-lines", "1", "--no-header"])
                    self.assertEqual(result.code, 2)

    def test_valid_json_is_read_as_python_reads_it(self):
        for table in map(Table.of, range(0, TABLES, 4)):
            with self.subTest(seed=table.seed):
                rng = random.Random(table.seed)
                objects = [dict(zip(table.names, row)) for row in table.rows]
                style = {"ensure_ascii": rng.random() < 0.5, "indent": rng.choice([None, None, 1])}
                parts = [objects] if rng.random() < 0.3 else objects
                text = "".join(json.dumps(part, **style) + "\n" for part in parts).replace("\n", table.dialect["lineterminator"])
                result, stored = self.imported(f"json{table.seed}", table.names[table.key_at], text, [])
                self.assert_exit(0, result)
                self.assertEqual(stored, table.as_stored(table.rows))

    def test_damage_that_python_notices_is_reported(self):
        noticed = 0
        for table in filter(Table.is_quoted, map(Table.of, range(TABLES))):
            rng = random.Random(table.seed)
            rows = [table.text([row]) for row in [table.names] * table.has_header + table.rows]
            at = rng.randrange(table.has_header, len(rows))
            row = rows[at]
            place = rng.choice([i for i, c in enumerate(row) if c == '"'] + [0, rng.randrange(len(row))])
            rows[at] = rng.choice([row[:place] + row[place + 1:], row[:place] + '"' + row[place:], row[:place + 1] + "x" + row[place + 1:],
                                   row[:place] + table.dialect["lineterminator"]])
            text = "".join(rows)
            try:
                table.read(text, quoted=True)
            except csv.Error:
                noticed += 1
                with self.subTest(seed=table.seed):
                    result = self.cluster.cli("import", "-", "--dry-run", "--key-field", table.names[table.key_at],
                                              *table.options(stated=True), stdin=text.encode())
                    self.assert_exit(2, result)
        print(f"Python noticed the damage in {noticed} tables")
        self.assertGreater(noticed, TABLES / 5)


if __name__ == "__main__":
    unittest.main()
