using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;

/// <summary>Marks a process as an instance of a service.</summary>
internal sealed record ServiceAnnotation(string Service, bool IsFrontend) : IResourceAnnotation;

/// <summary>What the AppHosts of the reference applications share. samples/README.md lists their options.</summary>
internal static class SampleHost
{
    /// <summary>Servers accept only these host names, so that no other web site can kill processes.</summary>
    public const string AllowedHosts = "localhost;127.0.0.1";

    public static IDistributedApplicationBuilder CreateBuilder(string[] args)
    {
        bool hasDashboard = new ConfigurationBuilder().AddCommandLine(args).Build().GetValue("Dashboard", true);
        return DistributedApplication.CreateBuilder(new DistributedApplicationOptions
        {
            Args =
            [
                $"--Dashboard={hasDashboard}",
                "--ASPIRE_ALLOW_UNSECURED_TRANSPORT=true", // Loopback addresses need no development certificate.
                "--ASPIRE_DASHBOARD_TELEMETRY_OPTOUT=true",
                "--ASPIRE_VERSION_CHECK_DISABLED=true",
                "--Logging:LogLevel:Microsoft.AspNetCore=Warning",
                "--Logging:LogLevel:Aspire.Hosting.Dcp=Warning",
                "--Logging:LogLevel:Microsoft.Extensions.Diagnostics.HealthChecks=None",
                "--DcpPublisher:WaitForResourceCleanup=true",
                .. args,
            ],
            DisableDashboard = !hasDashboard,
            EnableResourceLogging = !hasDashboard,
            TrustDeveloperCertificate = false,
            DeveloperCertificateDefaultHttpsTerminationEnabled = false,
        });
    }

    /// <summary>Adds the processes NAME-1, NAME-2 and so on, with connection strings for all protocols.</summary>
    public static void AddService<TProject>(
        this IDistributedApplicationBuilder builder,
        string name,
        IResourceBuilder<QuorateResource> cluster,
        int instances = 1,
        Action<IResourceBuilder<ExecutableResource>>? configure = null)
        where TProject : IProjectMetadata, new()
    {
        for (int i = 1; i <= instances; i++)
        {
            var process = builder.AddProcess(new TProject(), $"{name}-{i}", new(name, IsFrontend: false), cluster);
            configure?.Invoke(process);
        }
    }

    /// <summary>Adds the process that serves the page.</summary>
    public static IResourceBuilder<ExecutableResource> AddFrontend<TProject>(
        this IDistributedApplicationBuilder builder, string name, IResourceBuilder<QuorateResource> cluster)
        where TProject : IProjectMetadata, new() =>
        builder.AddProcess(new TProject(), name, new(name, IsFrontend: true), cluster)
            .WithEndpoint("http", endpoint => endpoint.Port = builder.Configuration.GetValue<int?>("Port"));

    /// <summary>Starts everything, prints the link to the page, and runs until Ctrl+C.</summary>
    /// <param name="builder">The application.</param>
    /// <param name="keyspace">The keyspace whose leader the page shows and kills.</param>
    public static async Task RunSampleAsync(this IDistributedApplicationBuilder builder, string keyspace = "default")
    {
        builder.CreateResourceBuilder(builder.Resources.OfType<QuorateResource>().Single())
            .WithExecutable(builder.Configuration["Quorate:Executable"] is { } path
                ? Path.GetFullPath(path)
                : builder.ProgramOf(new Projects.Quorate(), "quorate"))
            .ConfigureMembers(static member => member.WithCollector());
        builder.Services.AddSingleton<Supervisor>()
            .AddHostedService(static services => services.GetRequiredService<Supervisor>());

        await using DistributedApplication app = builder.Build();
        await using WebApplication control = await ControlApi.StartAsync(app, keyspace);
        builder.Configuration["ControlUrl"] = control.Urls.Single();
        _ = AnnounceAsync();
        await app.RunAsync();

        async Task AnnounceAsync()
        {
            ExecutableResource[] processes = builder.Resources.Processes();
            foreach (ExecutableResource process in processes)
            {
                await app.ResourceNotifications.WaitForResourceHealthyAsync(
                    process.Name, WaitBehavior.WaitOnResourceUnavailable);
            }

            string page = processes.Single(static one => one.Service() is { IsFrontend: true }).GetEndpoint("http").Url;
            Console.WriteLine($"Control API: {control.Urls.Single()}\nOpen {page} in a browser. Press Ctrl+C to stop.");
        }
    }

    /// <summary>Returns the members and the instances of the services.</summary>
    public static ExecutableResource[] Processes(this IResourceCollection resources) =>
    [
        .. resources.OfType<ExecutableResource>()
            .Where(static process => process is QuorateMemberResource || process.Service() is not null),
    ];

    public static ServiceAnnotation? Service(this IResource resource) =>
        resource.Annotations.OfType<ServiceAnnotation>().SingleOrDefault();

    // AddProject would start "dotnet run", and a kill would hit that parent process instead of the service.
    private static IResourceBuilder<ExecutableResource> AddProcess(
        this IDistributedApplicationBuilder builder,
        IProjectMetadata project,
        string name,
        ServiceAnnotation service,
        IResourceBuilder<QuorateResource> cluster)
    {
        string program = builder.ProgramOf(project, Path.GetFileNameWithoutExtension(project.ProjectPath));
        var process = builder.AddExecutable(name, program, Path.GetDirectoryName(project.ProjectPath)!)
            .WithAnnotation(service)
            .WithHttpEndpoint(isProxied: false)
            .WithEndpoint("http", static endpoint => endpoint.TargetHost = "127.0.0.1")
            .WithHttpHealthCheck("/health")
            .WithOtlpExporter()
            .WithCollector()
            .WithEnvironment("Service", service.Service)
            .WithEnvironment("Instance", name)
            .WithEnvironment("AllowedHosts", AllowedHosts)
            .WithEnvironment("ControlUrl", () => builder.Configuration["ControlUrl"]!)
            .WithEnvironment("DOTNET_hostBuilder__reloadConfigOnChange", "false") // File watchers are limited.
            .WithReference(cluster)
            .WithReference(Protocol("redis", cluster.AddRedis))
            .WithReference(Protocol("kafka", cluster.AddKafka))
            .WithReference(Protocol("s3", cluster.AddS3))
            .WithReference(Protocol("dynamodb", cluster.AddDynamoDb))
            .WithReference(Protocol("amqp", cluster.AddAmqp))
            .WaitFor(cluster, WaitBehavior.WaitOnResourceUnavailable);
        foreach ((string key, string? value) in builder.Configuration.GetSection("App").AsEnumerable(true))
        {
            if (value is not null) { process.WithEnvironment(key.Replace(":", "__"), value); }
        }

        return process.WithEnvironment("ASPNETCORE_URLS", process.GetEndpoint("http"));

        IResourceBuilder<QuorateProtocolResource> Protocol(
            string protocol, Func<string, IResourceBuilder<QuorateProtocolResource>> add)
        {
            string full = $"{cluster.Resource.Name}-{protocol}";
            return builder.TryCreateResourceBuilder<QuorateProtocolResource>(full, out var known) ? known : add(full);
        }
    }

    // Telemetry goes to the collector that --Otlp names, or else to Aspire's dashboard if that runs.
    private static IResourceBuilder<T> WithCollector<T>(this IResourceBuilder<T> process)
        where T : IResourceWithEnvironment
    {
        ConfigurationManager options = process.ApplicationBuilder.Configuration;
        return options["Otlp"] is null && options.GetValue<bool>("Dashboard")
            ? process
            : process.WithEnvironment("OTEL_EXPORTER_OTLP_ENDPOINT", options["Otlp"] ?? "")
                .WithEnvironment("OTEL_EXPORTER_OTLP_PROTOCOL", "http/protobuf");
    }

    private static string ProgramOf(
        this IDistributedApplicationBuilder builder, IProjectMetadata project, string name) => Path.Combine(
        Path.GetDirectoryName(project.ProjectPath)!,
        Path.GetRelativePath(builder.AppHostDirectory, AppContext.BaseDirectory),
        OperatingSystem.IsWindows() ? $"{name}.exe" : name);
}
