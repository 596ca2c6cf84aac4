//! Lost, old and damaged data, format levels, backups, and both stores: real operators with a folder, under traffic.

mod backups;
mod defaults;
mod groups;
mod levels;
mod single;
mod site;
