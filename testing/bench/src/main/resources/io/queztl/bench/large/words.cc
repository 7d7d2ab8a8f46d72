// Prints the most frequent words of its input. What is measured is its compilation.
#include <algorithm>
#include <iomanip>
#include <iostream>
#include <map>
#include <sstream>
#include <string>
#include <unordered_map>
#include <vector>

int main() {
    std::unordered_map<std::string, int> counts;
    for (std::string line; std::getline(std::cin, line);) {
        std::istringstream words(line);
        for (std::string word; words >> word;) {
            counts[word]++;
        }
    }
    std::map<int, std::vector<std::string>, std::greater<>> ranks;
    for (const auto &[word, count] : counts) {
        ranks[count].push_back(word);
    }
    for (auto &[count, words] : ranks) {
        std::stable_sort(words.begin(), words.end());
        std::cout << std::setw(6) << count << ' ' << words.front() << '\n';
    }
}
