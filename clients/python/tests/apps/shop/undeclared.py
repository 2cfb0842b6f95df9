# SPDX-License-Identifier: Apache-2.0
raise AssertionError("A name from a message was imported.")
