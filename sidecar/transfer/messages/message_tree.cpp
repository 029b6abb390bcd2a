#include "sidecar/transfer/messages/message_tree.hpp"

#include "sidecar/base/error.hpp"
#include "sidecar/base/text.hpp"
#include "sidecar/transfer/messages/field_json.hpp"

#include <utility>
#include <vector>

namespace hot_backup {
namespace {

// The parser's own filter takes quadratic time for an array of objects.
class MessageTreeBuilder final : public OrderedJson::json_sax_t {
public:
    MessageTreeBuilder(const std::string& text, PropertyLimit limit, OrderedJson& root)
        : text_(text), limit_(limit), root_(root) {}

    bool null() override { return add_scalar(nullptr); }
    bool boolean(bool value) override { return add_scalar(value); }
    bool number_integer(std::int64_t value) override { return add_scalar(value); }
    bool number_unsigned(std::uint64_t value) override { return add_scalar(value); }
    bool number_float(double value, const std::string&) override { return add_scalar(value); }
    bool string(std::string& value) override { return add_scalar(std::move(value)); }
    bool binary(binary_t&) override { return false; }
    bool start_object(std::size_t) override { return open(OrderedJson::value_t::object); }
    bool start_array(std::size_t) override { return open(OrderedJson::value_t::array); }
    bool end_object() override { return close(); }
    bool end_array() override { return close(); }

    bool key(std::string& name) override {
        if (open_.size() == 1) {
            in_properties_ = name == "properties" || name == "headers" || name == "Headers";
            members_ = 0;
        }
        key_ = std::move(name);
        return true;
    }

    bool parse_error(std::size_t byte, const std::string&,
                     const OrderedJson::exception& error) override {
        if (!is_utf8(text_)) {
            throw Error(ErrorCode::failed,
                        "invalid JSON: byte " + std::to_string(valid_utf8_prefix(text_) + 1) +
                            " of the object is not UTF-8",
                        "Save the input as UTF-8.");
        }
        if (dynamic_cast<const OrderedJson::out_of_range*>(&error) != nullptr) {
            throw_invalid_message("invalid JSON: a number is too large");
        }
        throw_invalid_message("invalid JSON at byte " + std::to_string(byte) + " of the object");
    }

private:
    // Reading or printing JSON of unlimited depth could overflow the stack.
    static constexpr std::size_t deepest = 250;
    static constexpr std::size_t kept_members = 16;
    // For the names of fields and properties, which are not encoded.
    static constexpr std::uint64_t free_weight = 4096;

    template <class Value>
    bool add_scalar(Value&& value) {
        if (OrderedJson* place = next_place()) {
            *place = std::forward<Value>(value);
        }
        return true;
    }

    bool open(OrderedJson::value_t type) {
        if (open_.empty() && type != OrderedJson::value_t::object) {
            throw_invalid_message("expected a JSON object");
        }
        OrderedJson* place = next_place();
        if (place != nullptr) {
            *place = OrderedJson(type);
        }
        open_.push_back(place);
        return true;
    }

    bool close() {
        open_.pop_back();
        return true;
    }

    // Where the next value belongs; null if it is omitted.
    OrderedJson* next_place() {
        if (open_.size() > deepest) {
            throw_invalid_message("the message is nested too deeply");
        }
        if (open_.empty()) {
            return &root_;
        }
        const bool is_field = open_.size() == 1;
        if (is_field || (in_properties_ && !limit_.omits_all)) {
            weigh_next_value();
        } else if (in_properties_ || open_.size() > 2 || ++members_ > kept_members) {
            return nullptr;
        }
        OrderedJson& parent = *open_.back();
        return parent.is_array() ? &parent.emplace_back() : &parent[key_];
    }

    // The weight is at most twice the encoded size of the properties.
    void weigh_next_value() {
        const OrderedJson& parent = *open_.back();
        const bool is_type_name = parent.empty() && key_.starts_with('$');
        weight_ += parent.is_array() || is_type_name ? 1 : 2 * key_.size() + 3;
        if (limit_.omits_all && weight_ > free_weight) {
            throw_invalid_message("the message has too many fields");
        }
        if (limit_.frame_max > 0 && weight_ > 2 * limit_.frame_max + free_weight) {
            throw_properties_too_large(limit_.frame_max);
        }
    }

    const std::string& text_;
    const PropertyLimit limit_;
    OrderedJson& root_;
    std::vector<OrderedJson*> open_;  // objects and arrays; null if omitted
    std::string key_;
    bool in_properties_ = false;
    std::size_t members_ = 0;  // of the current field
    std::uint64_t weight_ = 0;
};

}  // namespace

OrderedJson parse_message(const std::string& text, PropertyLimit limit) {
    OrderedJson json;
    MessageTreeBuilder builder(text, limit, json);
    if (!OrderedJson::sax_parse(text, &builder) || !json.is_object()) {
        throw_invalid_message("expected a JSON object");
    }
    return json;
}

void throw_properties_too_large(std::uint64_t frame_max) {
    throw Error(ErrorCode::failed,
                "the properties and headers exceed the broker's frame_max of " +
                    std::to_string(frame_max) + " bytes",
                "Move the data into the body, or raise frame_max.");
}

}  // namespace hot_backup
