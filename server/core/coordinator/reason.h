// The reasons that a coordinator attaches to its errors.
#pragma once

#include "storage/format/failure_reason.h"
