// Reads the clauses of a statement. docs/using/partiql.md has their grammar.
#include "client/gateways/dynamodb/statement/statement.h"

#include <algorithm>
#include <utility>

#include "client/gateways/dynamodb/statement/terms.h"

namespace gyre::dynamodb {
namespace {

// As at DynamoDB, a.b[2] is called "b[2]". PartiQL calls a computed column by its number.
std::string NameOfColumn(const Operand& operand, size_t number) {
  std::string name = Join("_", number);
  for (const Step& step : operand.path) {
    const auto* const attribute = std::get_if<std::string>(&step);
    name = attribute != nullptr ? *attribute : Join(name, "[", std::get<uint32_t>(step), "]");
  }
  return name;
}

class StatementParser {
 public:
  StatementParser(std::string_view text, std::vector<Value> parameters)
      : tokens_(text), literals_(tokens_, std::move(parameters)), terms_(tokens_, literals_) {}

  Statement Parse() && {
    statement_.positions.start = Here();
    if (tokens_.Accept("SELECT")) {
      ReadSelect();
      ReadOrder();
    } else if (tokens_.Accept("INSERT")) {
      ReadInsert();
    } else if (tokens_.Accept("UPDATE")) {
      ReadUpdate();
    } else if (tokens_.Accept("DELETE")) {
      ReadDelete();
    } else if (tokens_.Accept("EXISTS")) {
      ReadExists();
    } else {
      throw tokens_.Unexpected("SELECT, INSERT, UPDATE, DELETE or EXISTS");
    }
    if (tokens_.Accept(";") && tokens_.kind() != Tokens::Kind::kEnd)
      throw InvalidStatement(Here(),
                             "a second statement begins; send each by itself, or use BatchExecuteStatement");
    if (tokens_.kind() != Tokens::Kind::kEnd) throw tokens_.Unexpected("the end");
    literals_.CheckAllParametersUsed();
    return std::move(statement_);
  }

 private:
  std::string Here() const { return tokens_.PositionOf(tokens_.offset()); }

  void ReadTable() {
    statement_.table = tokens_.TakeName("a table");
    if (tokens_.Is(".") && statement_.kind != Statement::Kind::kSelect)
      throw InvalidStatement(
          Here(), "only a SELECT can name an index; put a table's name in double quotes if it has a dot");
    if (tokens_.Accept(".")) statement_.index = tokens_.TakeName("an index");
  }

  void ReadWhere() {
    statement_.positions.where = Here();
    if (tokens_.Accept("WHERE")) statement_.where = terms_.ReadCondition();
  }

  void ReadColumns() {
    const size_t at = tokens_.offset();
    std::vector<Statement::Column>& columns = statement_.columns;
    std::vector<Path> paths;
    do {
      Operand operand = terms_.ReadColumn();
      if (!operand.path.empty()) paths.push_back(operand.path);
      std::string name = NameOfColumn(operand, columns.size() + 1);
      columns.push_back({std::move(name), std::move(operand)});
    } while (tokens_.Accept(","));
    // Paths that overlap could make a result many times as large as its item.
    tokens_.At(at, [&] { return Projection(std::move(paths)); });
    std::ranges::sort(columns, {}, &Statement::Column::name);
    const auto twice = std::ranges::adjacent_find(columns, {}, &Statement::Column::name);
    if (twice != columns.end())
      throw tokens_.Refusal(at, Join("two results would be called ", Quoted(twice->name),
                                     "; select the map that holds one of them"));
    tokens_.At(at, [&] { CheckItem(Selected(columns, {})); });  // its constants must fit into an item
  }

  void ReadSelect() {
    if (!tokens_.Accept("*")) ReadColumns();
    tokens_.Expect("FROM");
    ReadTable();
    ReadWhere();
  }

  void ReadOrder() {
    statement_.positions.order = Here();
    if (!tokens_.Accept("ORDER")) return;
    tokens_.Expect("BY");
    do {
      std::string attribute = tokens_.TakeName("a key attribute");
      const bool descends = !tokens_.Accept("ASC") && tokens_.Accept("DESC");
      statement_.order.push_back({std::move(attribute), descends});
    } while (tokens_.Accept(","));
  }

  void ReadExists() {
    statement_.kind = Statement::Kind::kExists;
    tokens_.Expect("(");
    tokens_.Expect("SELECT");
    ReadSelect();
    tokens_.Expect(")");
  }

  void ReadInsert() {
    statement_.kind = Statement::Kind::kInsert;
    tokens_.Expect("INTO");
    ReadTable();
    if (!tokens_.Accept("VALUE")) throw tokens_.Unexpected("VALUE and one item, as in VALUE {'id': 7}");
    const size_t at = tokens_.offset();
    statement_.item = literals_.Read(/*level=*/0);
    if (statement_.item.type != Type::kMap)
      throw tokens_.Refusal(at, "VALUE takes one item, such as {'id': 7}");
    tokens_.At(at, [&] { CheckItem(statement_.item); });
  }

  void ReadUpdate() {
    statement_.kind = Statement::Kind::kUpdate;
    ReadTable();
    const size_t at = tokens_.offset();
    std::vector<Action> actions;
    while (tokens_.Is("SET") || tokens_.Is("REMOVE")) {
      const bool sets = tokens_.Is("SET");
      tokens_.Take();
      do actions.push_back(sets ? terms_.ReadAssignment() : Action{Action::Kind::kRemove, terms_.ReadPath()});
      while (tokens_.Accept(","));
    }
    if (actions.empty()) throw tokens_.Unexpected("SET or REMOVE");
    statement_.update = tokens_.At(at, [&] { return Update(std::move(actions)); });
    ReadWhere();
    ReadReturning();
  }

  void ReadDelete() {
    statement_.kind = Statement::Kind::kDelete;
    tokens_.Expect("FROM");
    ReadTable();
    ReadWhere();
    ReadReturning();
    if (statement_.returning && (statement_.returning->only_modified || statement_.returning->is_new))
      throw InvalidStatement(statement_.positions.returning, "a DELETE takes only RETURNING ALL OLD *");
  }

  void ReadReturning() {
    statement_.positions.returning = Here();
    if (!tokens_.Accept("RETURNING")) return;
    const bool only_modified = tokens_.Accept("MODIFIED");
    const bool has_extent = only_modified || tokens_.Accept("ALL");
    const bool is_new = tokens_.Accept("NEW");
    if (!has_extent || !(is_new || tokens_.Accept("OLD")) || !tokens_.Accept("*"))
      throw InvalidStatement(statement_.positions.returning,
                             "RETURNING takes ALL OLD *, ALL NEW *, MODIFIED OLD * or MODIFIED NEW *");
    statement_.returning = Statement::Returning{only_modified, is_new};
  }

  Tokens tokens_;
  Literals literals_;
  Terms terms_;
  Statement statement_;
};

}  // namespace

Statement ParseStatement(std::string_view text, std::vector<Value> parameters) {
  return StatementParser(text, std::move(parameters)).Parse();
}

Item Selected(const std::vector<Statement::Column>& columns, Item item) {
  if (columns.empty()) return item;
  Item selected;
  for (const Statement::Column& column : columns) {
    if (std::optional<Value> value = ValueOfOperand(column.operand, item))
      selected.Set(column.name, *std::move(value));
  }
  return selected;
}

}  // namespace gyre::dynamodb
