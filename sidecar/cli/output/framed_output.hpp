// Framed output: writes frames to standard output, each only on request. It provides flow control
// for a parent process that has no other, such as the broker reading a port.
// docs/reference/json.md, "archive --framed".
//
// A frame is `Length:32`, big-endian, and that many bytes, at most 256 KiB. Each byte read from
// standard input requests one more frame.
#pragma once

#include <string_view>

namespace hot_backup {

class FramedOutput {
public:
    // Cuts into frames; nothing for no bytes. Error interrupted: standard input has ended, who
    // reads us is gone; or a signal came.
    void write(std::string_view bytes);
    // One frame, which may be empty.
    void write_frame(std::string_view bytes);
};

}  // namespace hot_backup
