// Starts libei, which connections need and the codec does not.
#pragma once

#include <sys/resource.h>

namespace erlang {

// The kernel's default maximum. libei's table for them takes 256 KiB.
inline constexpr rlim_t libei_descriptors = rlim_t{1} << 20;

// libei fills a table for as many descriptors as the soft limit allows at this moment, and rejects
// higher ones for good. Some containers have a limit of 2^30, and a low limit may be raised later.
// So the table gets this size, or that of the hard limit. Only the first call has an effect.
bool start_libei(rlim_t descriptors = libei_descriptors);

}  // namespace erlang
