// Makes random pieces of statements, each with the classic expression that means the same.
#pragma once

#include <map>
#include <random>
#include <vector>

#include "tests/client/gateways/dynamodb/helpers.h"

namespace gyre::dynamodb {

// In both texts, $X is a hole that a rule of X fills, and :x is a value. Both have the same holes in one
// order.
struct Twin {
  Twin(const char* both) : partiql(both), classic(both) {}
  Twin(std::string in_partiql, std::string in_classic)
      : partiql(std::move(in_partiql)), classic(std::move(in_classic)) {}

  std::string partiql;
  std::string classic;
};

class TwinMaker {
 public:
  void Seed(uint64_t seed) { random_.seed(seed); }
  size_t Below(size_t bound) { return random_() % bound; }

  // One of `choices`, with its holes filled.
  Twin Make(const std::vector<Twin>& choices) {
    Twin twin = choices[Below(choices.size())];
    for (size_t at = twin.partiql.find('$'); at != std::string::npos; at = twin.partiql.find('$')) {
      const std::vector<Twin>& rules = rules_.at(twin.partiql[at + 1]);
      const Twin& rule =
          rules[twin.partiql.size() > 250 ? 0 : Below(rules.size())];  // no first rule recurses
      twin.partiql.replace(at, 2, rule.partiql);
      twin.classic.replace(twin.classic.find('$'), 2, rule.classic);
    }
    return twin;
  }

  // Statement and Parameters. Each value becomes a literal or a parameter, and some spaces become comments.
  json::object StatementOf(std::string_view text) {
    std::string statement;
    json::array parameters;
    for (size_t i = 0; i < text.size(); ++i) {
      if (const Twin* const value = ValueAt(text, i)) {
        const bool is_parameter = value->partiql == "?" || Below(2) == 0;
        statement += is_parameter ? "?" : value->partiql;
        if (is_parameter) parameters.push_back(JsonOf(value->classic));
        ++i;
      } else if (text[i] == ' ' && Below(20) == 0) {
        statement += Below(2) == 0 ? "/* ' ? */" : " -- \" ?\n";
      } else {
        statement += text[i];
      }
    }
    json::object request;
    request["Statement"] = statement;
    if (!parameters.empty()) request["Parameters"] = parameters;
    return request;
  }

  // From JSON members with ' for ". A value within quotes goes into ExpressionAttributeValues.
  json::object ClassicOf(std::string_view members) const {
    std::string text;
    json::object used;
    bool in_quotes = false;
    for (size_t i = 0; i < members.size(); ++i) {
      in_quotes ^= members[i] == '\'';
      const Twin* const value = ValueAt(members, i);
      if (value != nullptr && in_quotes) used[members.substr(i, 2)] = JsonOf(value->classic);
      if (value != nullptr && !in_quotes) {
        text += value->classic;
        ++i;
      } else {
        text += members[i];
      }
    }
    json::object request = JsonOf("{" + text + "}").as_object();
    if (!used.empty()) request["ExpressionAttributeValues"] = used;
    return request;
  }

 private:
  const Twin* ValueAt(std::string_view text, size_t at) const {
    return text[at] == ':' && values_.contains(text[at + 1]) ? &values_.at(text[at + 1]) : nullptr;
  }

  const std::map<char, Twin> values_ = {{'1', {"-1.5", "{'N':'-1.5'}"}},
                                        {'2', {"2", "{'N':'2'}"}},
                                        {'3', {".3e1", "{'N':'3'}"}},
                                        {'4', {"1E+1", "{'N':'10'}"}},
                                        {'a', {"'a'", "{'S':'a'}"}},
                                        {'b', {"'a''--?'", "{'S':'a\\u0027--?'}"}},
                                        {'c', {"'é'", "{'S':'é'}"}},
                                        {'e', {"''", "{'S':''}"}},
                                        {'l', {"[2, 'a', []]", "{'L':[{'N':'2'},{'S':'a'},{'L':[]}]}"}},
                                        {'m', {"{'x': 2, 'e': {}}", "{'M':{'x':{'N':'2'},'e':{'M':{}}}}"}},
                                        {'n', {"null", "{'NULL':true}"}},
                                        {'t', {"TRUE", "{'BOOL':true}"}},
                                        {'f', {"false", "{'BOOL':false}"}},
                                        {'u', {"<<'b', 'a'>>", "{'SS':['a','b']}"}},
                                        {'v', {"<<'é','a'>>", "{'SS':['a','é']}"}},
                                        {'w', {"<<10, 2>>", "{'NS':['2','10']}"}},
                                        {'y', {"?", "{'B':'AP8='}"}},
                                        {'z', {"?", "{'BS':['AP8=','']}"}},
                                        {'N', {"'NULL'", "{'S':'NULL'}"}},
                                        {'S', {"'S'", "{'S':'S'}"}}};

  const std::map<char, std::vector<Twin>> rules_ = {
      {'N', {":1", ":2", ":3", ":4"}},
      {'S', {":a", ":b", ":c"}},
      {'G', {":1", ":4"}},
      {'H', {":a", ":b"}},
      {'O', {"$N", "$S", "$N", "$S", ":y", ":e"}},
      {'V', {"$O", "$O", "$O", ":l", ":m", ":n", ":t", ":f", ":u", ":w", ":z"}},
      {'P', {"x", "y", "n", "t", "l[0]", "m.x", "x[1]", {"\"x\"", "x"}, {"m['x']", "m.x"}}},
      {'=', {"=", "<", "<=", ">", ">="}},
      // Conditions on attributes that are no keys.
      {'C', {"$T", "$T", "$T", "$T", "$C AND $C", "($C or $C AND $T)", "($C OR $C)", "NOT $C"}},
      {'T',
       {"$P $= $O",
        "$O $= $P",
        "$P = $V",
        "$P <> $V",
        "x $= y",
        "$P BETWEEN :1 AND $N",
        "size($P) $= $N",
        "contains($P, $O)",
        "attribute_type($P, :S)",
        {"$P != $V", "$P <> $V"},
        {"$P IN [$V, $V]", "$P IN ($V, $V)"},
        {"$P NOT IN ($O)", "NOT $P IN ($O)"},
        {"$P NOT BETWEEN :a AND $S", "NOT $P BETWEEN :a AND $S"},
        {"BEGINS_WITH($P, $S)", "begins_with($P, $S)"},
        {"$P IS MISSING", "attribute_not_exists($P)"},
        {"$P is not missing", "attribute_exists($P)"},
        {"$P IS NOT NULL", "NOT attribute_type($P, :N)"},
        {"$P IS STRING", "attribute_type($P, :S)"},
        {"(($P > $N)) = :f", "NOT $P > $N"}}},
      // Conditions on sort keys, with some on other attributes.
      {'K', {"$k", "$k", "$k", "$K AND $K", "($K OR $K)", "($k OR $k OR $k)"}},
      {'k', {"s $= $N", "$N $= s", "s IN ($N, $N)", "s BETWEEN :2 AND :3", "NOT s $= $N", "s <> $N", "$T"}},
      {'Q', {"$q", "$q", "$q", "$Q AND $Q", "($Q OR $Q)", "($q OR $q OR $q)"}},
      {'q',
       {"q $= $S", "begins_with(q, $S)", "q IN ($S, $S) AND r $= $N", "q = $S AND r $= $N", "r $= $N", "$T"}},
      {'I', {"'g': $G, 'h': $H, 'q': $S, 'r': $N, 'x': $V, 'y': $O, 'n': $N, 'l': :l, 'm': :m, 't': :u"}},
      {'U',
       {"SET $P = $V",
        "SET x = $P, q = $S",
        "SET n = n + $N, r = $N - r REMOVE y",
        "SET g = $O",
        "REMOVE $P, z",
        "SET l = list_append(:l, $P)",
        "SET l = list_append(l, :l)",
        "SET y = if_not_exists(y, $V)",
        {"REMOVE l[1] SET x = $V REMOVE m.e SET y = x", "SET x = $V, y = x REMOVE l[1], m.e"},
        {"SET t = set_add(t, :v)", "ADD t :v"},
        {"SET x = SET_ADD(x, :w)", "ADD x :w"},
        {"SET t = set_delete(t, :u), n = $N", "DELETE t :u SET n = $N"}}}};

  std::mt19937_64 random_;
};

}  // namespace gyre::dynamodb
