// Durations and sizes of options.
#pragma once

#include "sidecar/base/quantity.hpp"
