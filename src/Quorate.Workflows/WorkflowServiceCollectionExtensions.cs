using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Quorate.Client;

namespace Quorate.Workflows;

/// <summary>Runs workflows in a .NET host.</summary>
public static class WorkflowServiceCollectionExtensions
{
    /// <summary>
    /// Adds these workflows, and one <see cref="WorkflowEngine"/> that executes runs while the host runs. The engine
    /// uses the host's <see cref="QuorateClient"/> and logging, and its <see cref="WorkflowOptions"/> if it has any.
    /// </summary>
    public static IServiceCollection AddWorkflows(
        this IServiceCollection services, params ReadOnlySpan<Workflow> workflows)
    {
        ArgumentNullException.ThrowIfNull(services);
        foreach (Workflow workflow in workflows) { services.AddSingleton(workflow); }
        services.TryAddSingleton(static provider =>
        {
            WorkflowOptions options = provider.GetService<WorkflowOptions>() ?? new();
            return new WorkflowEngine(
                provider.GetRequiredService<QuorateClient>(),
                options with { Logger = options.Logger ?? provider.GetService<ILogger<WorkflowEngine>>() },
                [.. provider.GetServices<Workflow>()]);
        });
        return services.AddHostedService<Worker>();
    }

    /// <summary>Like <see cref="AddWorkflows"/>, for a workflow whose steps need singleton services.</summary>
    /// <param name="services">The host's services.</param>
    /// <param name="create">Creates the workflow once. It must not depend on the <see cref="WorkflowEngine"/>.</param>
    public static IServiceCollection AddWorkflow(
        this IServiceCollection services, Func<IServiceProvider, Workflow> create) =>
        services.AddSingleton(create).AddWorkflows();

    private sealed class Worker(WorkflowEngine engine) : BackgroundService
    {
        protected override Task ExecuteAsync(CancellationToken stoppingToken) => engine.RunAsync(stoppingToken);
    }
}
