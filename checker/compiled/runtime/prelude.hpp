// The one header that generated code includes.
#pragma once

#include "search/search.hpp"
#include "values/library.hpp"
