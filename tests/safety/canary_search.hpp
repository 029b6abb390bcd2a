// Canary search: finds planted secrets in text and files, also where they are encoded.
#pragma once

#include <filesystem>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace canaries {

class Search {
public:
    // Returns a new canary for this kind of secret.
    std::string plant(const std::string& kind);
    // For a secret that the product has generated.
    void watch(const std::string& kind, const std::string& value);

    // `source` says more precisely than `place` where the text is from.
    void scan(const std::string& place, std::string_view text, const std::string& source = {});
    // Scans names and contents. Files may vanish meanwhile.
    void scan_files(const std::string& place, const std::filesystem::path& root,
                    const std::set<std::filesystem::path>& except = {});

    // For each place where this kind was found, the first source and the text around the canary.
    using Sightings = std::map<std::string, std::string>;
    const std::map<std::string, Sightings>& sightings() const { return sightings_; }

private:
    std::multimap<std::string, std::string> spellings_;  // by kind
    std::map<std::string, Sightings> sightings_;         // by kind
};

// As it is, in hexadecimal, as the bytes of an Erlang term, and in Base64 at each alignment.
std::vector<std::string> spellings_of(const std::string& value);

}  // namespace canaries
