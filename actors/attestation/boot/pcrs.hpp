#pragma once

#include "messages/protocol/attestation/pcrs.hpp"
