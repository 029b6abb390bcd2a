// repeat_backup REPOSITORY COUNT SECONDS: repeat_oldest_backup(), for scripts.
#include "tests/tools/repeat_backup.hpp"

#include <iostream>
#include <string>
#include <vector>

int main(int argc, char** argv) try {
    const std::vector<std::string> words(argv + 1, argv + argc);
    tools::repeat_oldest_backup(words.at(0), std::stoul(words.at(1)),
                                std::chrono::seconds(std::stol(words.at(2))));
    return 0;
} catch (const std::exception& error) {
    std::cerr << "repeat_backup: " << error.what() << '\n';
    return 1;
}
