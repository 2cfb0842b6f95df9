// SPDX-License-Identifier: Apache-2.0
package io.keptlog.spring;

record GroupName(String stream, String topic, String name) {
    @Override
    public String toString() {
        return stream + "/" + topic + "/" + name;
    }
}
