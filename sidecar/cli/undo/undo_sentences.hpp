// Undo sentences: the two or three lines that state what an undo has done, or would do.
#pragma once

#include "sidecar/undo/plan/undo.hpp"

namespace hot_backup {

// Names are not escaped.
std::vector<std::string> undo_sentences(const UndoSelection& selection, const UndoResult& result,
                                        bool is_plan);

}  // namespace hot_backup
