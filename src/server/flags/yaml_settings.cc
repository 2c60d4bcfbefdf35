#include "server/flags/yaml_settings.h"

#include <yaml.h>

#include <algorithm>
#include <array>
#include <span>
#include <utility>

#include "core/base/assert.h"
#include "core/base/text.h"
#include "core/base/urls.h"

namespace metastore::server {
namespace {

/// Many times what all flags need. It bounds nesting and aliases, for which libyaml's time grows with the square.
constexpr std::size_t yaml_nodes_max = 2'000;

std::string at_line(std::size_t line_from_0, const std::string& what) {
  return YamlSetting{.line = line_from_0 + 1}.about(what);
}

class YamlParser {
 public:
  explicit YamlParser(std::string_view text) : text_(text) {
    ASSERT(yaml_parser_initialize(&parser_) == 1);
    yaml_parser_set_input_string(&parser_, reinterpret_cast<const unsigned char*>(text.data()), text.size());
  }
  ~YamlParser() { yaml_parser_delete(&parser_); }
  YamlParser(const YamlParser&) = delete;
  YamlParser& operator=(const YamlParser&) = delete;

  /// Checks the syntax and the size, and that only the first document has settings.
  Status<std::string> check() {
    std::size_t documents = 0;
    for (std::size_t nodes = 0;; ++nodes) {
      yaml_event_t event;
      if (yaml_parser_parse(&parser_, &event) == 0) return problem();
      const yaml_event_type_t type = event.type;
      const std::size_t line = event.start_mark.line;
      yaml_event_delete(&event);
      if (type == YAML_STREAM_END_EVENT) return Done{};
      if (type == YAML_DOCUMENT_START_EVENT) ++documents;
      if (type == YAML_MAPPING_START_EVENT && documents > 1)
        return at_line(line, "a second document; remove the '---'");
      if (nodes > yaml_nodes_max) return at_line(line, "too many values");
    }
  }

  Status<std::string> load(yaml_document_t& document) {
    if (yaml_parser_load(&parser_, &document) == 0) return problem();
    return Done{};
  }

 private:
  std::string problem() const {
    std::string what = parser_.problem == nullptr ? "out of memory" : parser_.problem;
    if (parser_.error == YAML_READER_ERROR) {
      const std::string_view before = text_.substr(0, parser_.problem_offset);
      return at_line(static_cast<std::size_t>(std::count(before.begin(), before.end(), '\n')),
                     what + "; save the file as UTF-8");
    }
    if (parser_.context != nullptr && parser_.context_mark.line != parser_.problem_mark.line) {
      what += " " + std::string(parser_.context) + " from line " + std::to_string(parser_.context_mark.line + 1);
    }
    if (parser_.error == YAML_SCANNER_ERROR && text_.contains('\t')) what += "; indent with spaces, not tabs";
    return at_line(parser_.problem_mark.line, what);
  }

  const std::string_view text_;
  yaml_parser_t parser_;
};

/// Word processors and web pages put in characters that look like quotes or spaces. YAML takes them for text.
Result<std::string_view, std::string> scalar_of(const yaml_node_t& node) {
  if (node.type != YAML_SCALAR_NODE) return at_line(node.start_mark.line, "expected a single value");
  const std::string_view text(reinterpret_cast<const char*>(node.data.scalar.value), node.data.scalar.length);
  if (text.contains('\0')) return at_line(node.start_mark.line, "a value has a zero byte");
  const yaml_scalar_style_t style = node.data.scalar.style;
  if (style == YAML_SINGLE_QUOTED_SCALAR_STYLE || style == YAML_DOUBLE_QUOTED_SCALAR_STYLE) return text;
  constexpr std::array<std::string_view, 8> lookalikes = {"\u2018", "\u2019", "\u201c", "\u201d",
                                                          "\u201e", "\u00a0", "\u200b", "\ufeff"};
  for (const std::string_view character : lookalikes) {
    if (!text.starts_with(character) && !text.ends_with(character)) continue;
    return at_line(node.start_mark.line, std::string(text) + " has a typographic quote or space; type a plain one");
  }
  const bool is_null = text == "~" || text == "null" || text == "Null" || text == "NULL";
  return is_null ? std::string_view() : trimmed(text);
}

struct YamlWalk {
  const yaml_node_t& node_at(int index) { return *yaml_document_get_node(&document, index); }

  /// `setting` has the key and the line of `node`.
  Status<std::string> add(const yaml_node_t& node, YamlSetting setting) {
    if (++nodes > yaml_nodes_max) return setting.about("too many values");
    if (node.type == YAML_MAPPING_NODE) return add_pairs(node, setting.key);
    std::vector<const yaml_node_t*> items = {&node};
    if (node.type == YAML_SEQUENCE_NODE) {
      items.clear();
      for (const int item : std::span(node.data.sequence.items.start, node.data.sequence.items.top))
        items.push_back(&node_at(item));
    }
    for (const yaml_node_t* item : items) {
      if (item->type != YAML_SCALAR_NODE) {
        TRY(add(*item, {setting.key, {}, setting.line}));
        continue;
      }
      const auto text = TRY(scalar_of(*item));
      setting.value += (setting.value.empty() ? "" : ",") + std::string(text);
    }
    if (setting.value.empty() && setting.key != "initial-root-password-file") return Done{};
    if (setting.key.empty()) return setting.about("expected settings of the form 'name: value'");
    settings.push_back(std::move(setting));
    return Done{};
  }

  Status<std::string> add_pairs(const yaml_node_t& map, const std::string& outer) {
    // The key << merges other maps into this one. They come first, so that this map's own keys override them.
    for (const bool merges : {true, false}) {
      for (const yaml_node_pair_t& pair : std::span(map.data.mapping.pairs.start, map.data.mapping.pairs.top)) {
        const auto name = TRY(scalar_of(node_at(pair.key)));
        if ((name == "<<") != merges) continue;
        std::string key = outer;
        if (!merges) key += (outer.empty() ? "" : ".") + lower_case(trimmed(name));
        TRY(add(node_at(pair.value), {key, {}, node_at(pair.key).start_mark.line + 1}));
      }
    }
    return Done{};
  }

  yaml_document_t document;
  std::vector<YamlSetting> settings;
  std::size_t nodes = 0;
};

}  // namespace

Result<std::vector<YamlSetting>, std::string> yaml_settings(std::string_view text) {
  if (text.empty()) return std::vector<YamlSetting>();
  TRY(YamlParser(text).check());
  YamlWalk walk;
  TRY(YamlParser(text).load(walk.document));
  const yaml_node_t* root = yaml_document_get_root_node(&walk.document);
  const Status<std::string> added = root == nullptr ? Done{} : walk.add(*root, {.line = root->start_mark.line + 1});
  yaml_document_delete(&walk.document);
  TRY(added);
  return std::move(walk.settings);
}

}  // namespace metastore::server
