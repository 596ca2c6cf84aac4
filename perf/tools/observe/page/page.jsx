// Shows the dashboard whose name is the path, with the components of Perses and without its server.
import { CssBaseline, Tab, Tabs, ThemeProvider } from '@mui/material';
import { ChartsProvider, SnackbarProvider, generateChartsTheme, getTheme } from '@perses-dev/components';
import { ViewDashboard } from '@perses-dev/dashboards';
import { PluginRegistry, RouterProvider, dynamicImportPluginLoader } from '@perses-dev/plugin-system';
import * as prometheus from '@perses-dev/prometheus-plugin';
import * as stat from '@perses-dev/stat-chart-plugin';
import * as table from '@perses-dev/table-plugin';
import * as lines from '@perses-dev/timeseries-chart-plugin';
import { QueryClient, QueryClientProvider } from '@tanstack/react-query';
import React from 'react';
import { createRoot } from 'react-dom/client';
import { BrowserRouter, Link, useNavigate } from 'react-router-dom';
import { QueryParamProvider } from 'use-query-params';
import { ReactRouter6Adapter } from 'use-query-params/adapters/react-router-6';

const dashboards = await (await fetch('/dashboards.json')).json();
const pathOf = (dashboard) => dashboard.metadata.name.replace('shardway-', '/');
const shown = dashboards.find((dashboard) => pathOf(dashboard) === location.pathname) ?? dashboards[0];
Object.assign(shown.spec, { duration: '5m', refreshInterval: '5s' });

const datasource = {
  kind: 'GlobalDatasource',
  metadata: { name: 'prometheus' },
  spec: { default: true, plugin: { kind: 'PrometheusDatasource', spec: { directUrl: location.origin, scrapeInterval: '2s' } } },
};
const datasourceApi = {
  getDatasource: async () => undefined,
  listDatasources: async () => [],
  getGlobalDatasource: async () => datasource,
  listGlobalDatasources: async () => [datasource],
};
const plugins = [prometheus, stat, table, lines].map((plugin) => ({ resource: plugin.getPluginModule(), importPlugin: async () => plugin }));

function Dashboard() {
  const tabs = (
    <Tabs value={pathOf(shown)}>
      {dashboards.map((dashboard) => (
        <Tab key={pathOf(dashboard)} value={pathOf(dashboard)} href={pathOf(dashboard)} label={dashboard.spec.display.name} />
      ))}
    </Tabs>
  );
  return (
    <RouterProvider RouterComponent={Link} navigate={useNavigate()}>
      <CssBaseline />
      <ViewDashboard dashboardResource={shown} datasourceApi={datasourceApi} dashboardTitleComponent={tabs} isReadonly />
    </RouterProvider>
  );
}

const theme = getTheme('light');
const providers = [
  [ThemeProvider, { theme }],
  [ChartsProvider, { chartsTheme: generateChartsTheme(theme, {}) }],
  [SnackbarProvider, {}],
  [QueryClientProvider, { client: new QueryClient({ defaultOptions: { queries: { retry: false, networkMode: 'always', keepPreviousData: true } } }) }],
  [PluginRegistry, { pluginLoader: dynamicImportPluginLoader(plugins) }],
  [BrowserRouter, {}],
  [QueryParamProvider, { adapter: ReactRouter6Adapter }],
];
const page = providers.reduceRight((child, [Provider, properties]) => <Provider {...properties}>{child}</Provider>, <Dashboard />);
createRoot(document.querySelector('main')).render(page);
