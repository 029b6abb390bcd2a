// One JSON document, compressed by Python and by the zstd command.
#pragma once

#include "sidecar/base/text.hpp"

namespace compressed_bodies {

inline const std::string plain = R"({"city":"Z\u00fcrich"})" + std::string(300, ' ');
inline const std::string gzip =
    hot_backup::from_base64("H4sIAAAAAAACA6tWSs4sqVSyUoqKKTUwSEsuykzOUKpVGAVEAwDYLpNjQgEAAA==")
        .value();
inline const std::string zlib =
    hot_backup::from_base64("eAGrVkrOLKlUslKKiik1MEhLLspMzlCqVRgFRIcAABahLO4=").value();
inline const std::string raw_deflate =
    hot_backup::from_base64("q1ZKziypVLJSioopNTBISy7KTM5QqlUYBUQDAA==").value();
inline const std::string zstd =
    hot_backup::from_base64("KLUv/QRY9QAAuHsiY2l0eSI6IlpcdTAwZmNyaWNoIn0gAQBRVNAEZ0GAaw==").value();

}  // namespace compressed_bodies
