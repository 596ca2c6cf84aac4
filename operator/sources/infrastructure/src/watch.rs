//! A watch of the API server that never ends.

use k8s_openapi::NamespaceResourceScope;
use kube::Resource;
use kube::api::ListParams;
use kube::runtime::watcher::Event;
use operator_kubernetes::{ApiServer, CaughtUp, Collection, ListWatch, Update, Watched};
use tokio::sync::mpsc;

use crate::tasks::Tasks;

/// Starts the watches of one controller.
pub(crate) struct Watches<'a, E> {
    pub(crate) api_server: &'a ApiServer,
    /// What the objects belong to, for the names of the watches.
    pub(crate) owner: &'a str,
    pub(crate) events: mpsc::Sender<E>,
    pub(crate) caught_up: fn(CaughtUp) -> E,
    pub(crate) tasks: &'a mut Tasks,
}

impl<E: Send + 'static> Watches<'_, E> {
    /// Watches the selected objects in a namespace, or with `None` in all.
    ///
    /// Retries with back-off after a failure. Until the next list is complete, the objects of the last one remain valid.
    pub(crate) fn start<K>(
        &mut self,
        namespace: Option<&str>,
        selectors: &ListParams,
        wrap: impl Fn(Box<Event<K>>) -> E + Send + Sync + 'static,
    ) where
        K: Watched + Resource<DynamicType = (), Scope = NamespaceResourceScope>,
    {
        let name = format!(
            "{} of {} in {}",
            K::kind(&()),
            self.owner,
            namespace.unwrap_or("all namespaces")
        );
        let mut list_watch = ListWatch::new(self.api_server, name.clone());
        let (namespace, selectors) = (namespace.map(str::to_owned), selectors.clone());
        let (events, caught_up) = (self.events.clone(), self.caught_up);
        self.tasks.spawn("watch", async move {
            let collection = Collection {
                path: K::url_path(&(), namespace.as_deref()),
                selectors: &selectors,
                message: &|update| match update {
                    Update::Event(event) => wrap(event),
                    Update::CaughtUp(mark) => caught_up(mark),
                },
                queue: &events,
            };
            loop {
                let error = list_watch.run(&collection).await;
                if list_watch.failures() == 0 {
                    tracing::warn!(watch = name, %error, "watch failed; retrying");
                }
                list_watch.back_off().await;
            }
        });
    }
}
