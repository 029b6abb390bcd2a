// Bodies that compress like those of an application: JSON orders, no two alike.
#pragma once

#include <array>
#include <random>
#include <string>

namespace bench {

// Writes orders. Its words are made of syllables: some thousands, a few of them frequent.
class Shop {
public:
    std::string order() {
        std::string text = R"({"event":"order.created","id":")" + digits(32) + R"(","trace":")" +
                           digits(32) + R"(","customer":{"id":)" + std::to_string(random_()) +
                           R"(,"name":")" + word() + ' ' + word() + R"(","email":")" + word() +
                           std::to_string(random_() % 10'000) + R"(@example.org"},"items":[)";
        for (auto item = 1 + random_() % 8; item > 0; --item) {
            text += R"({"sku":")" + digits(8) + R"(","text":")" + word();
            for (auto words = random_() % 12; words > 0; --words) {
                text += ' ' + word();
            }
            text += R"(","price":)" + std::to_string(random_() % 500) + '.' +
                    std::to_string(10 + random_() % 90) + R"(,"count":)" +
                    std::to_string(1 + random_() % 9) + (item > 1 ? "}," : "}");
        }
        return text + "]}";
    }

private:
    std::string digits(unsigned count) {
        std::string text;
        while (text.size() < count) {
            text += "0123456789abcdef"[random_() % 16];
        }
        return text;
    }
    std::string word() {
        constexpr std::array syllables{"ba", "ler", "tin", "so",  "ra",   "men", "ku",  "del",
                                       "vi", "nor", "pa",  "est", "lith", "o",   "gra", "shu"};
        // The product of two numbers: small ones come more often.
        auto choice = (random_() % 64) * (random_() % 64);
        std::string text;
        do {
            text += syllables[choice % syllables.size()];
            choice /= syllables.size();
        } while (choice > 0);
        return text;
    }

    std::mt19937 random_{19};
};

}  // namespace bench
