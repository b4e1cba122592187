mod members;
mod model;
mod random;
mod scenarios;
mod world;
