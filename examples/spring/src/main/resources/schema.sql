-- SPDX-License-Identifier: Apache-2.0
create table if not exists orders (id bigint primary key, quantity int not null check (quantity <= 10), paid boolean not null default false);
create table if not exists charges (order_id bigint primary key);
