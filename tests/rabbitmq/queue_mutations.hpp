// Damages the files of a queue at random.
#pragma once

#include "tests/rabbitmq/queue_file_builders.hpp"

#include <catch2/catch.hpp>

#include <iterator>
#include <random>

namespace queue_files {

inline void mutate(std::string& bytes, std::mt19937& random) {
    const std::size_t at = random() % bytes.size();
    if (random() % 4 == 0) {
        bytes.resize(at);
    } else {
        bytes[at] = static_cast<char>(random() % 2 == 0 ? random() : random() % 2 * 255);
    }
}

// Reading damaged files either succeeds or throws Error, and both happen.
template <typename Open>
void check_mutations(MemoryDirectory& data, Open open) {
    constexpr int rounds = 2000;
    const auto original = data.files;
    std::mt19937 random(1);
    int refused = 0;
    for (int round = 0; round < rounds; ++round) {
        data.files = original;
        const auto file = static_cast<std::ptrdiff_t>(random() % original.size());
        mutate(std::next(data.files.begin(), file)->second, random);
        try {
            read_all(*open(data));
        } catch (const hot_backup::Error&) {
            ++refused;
        }
    }
    CHECK(refused > 0);
    CHECK(refused < rounds);
}

}  // namespace queue_files
