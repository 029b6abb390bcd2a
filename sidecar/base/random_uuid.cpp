#include "sidecar/base/random_uuid.hpp"

#include <boost/uuid/random_generator.hpp>
#include <boost/uuid/uuid_io.hpp>

namespace hot_backup {

std::string random_uuid() {
    return boost::uuids::to_string(boost::uuids::random_generator()());
}

}  // namespace hot_backup
