using Aspire.Hosting.ApplicationModel;
using Microsoft.Extensions.DependencyInjection;

namespace Aspire.Hosting;

/// <summary>Adds Quorate clusters to an Aspire AppHost.</summary>
public static class QuorateBuilderExtensions
{
    private const int MaxMembers = 7;

    private static readonly string[] Endpoints =
        ["etcd", "redis", "kafka", "s3", "dynamodb", "amqp", "aws", "registry", "console", "peer"];

    /// <summary>
    /// Adds a cluster of one member, which runs the <c>quorate</c> tool from the PATH on loopback addresses. Its data
    /// is deleted when the AppHost stops.
    /// </summary>
    /// <exception cref="NotSupportedException">The AppHost is publishing instead of running.</exception>
    public static IResourceBuilder<QuorateResource> AddQuorate(
        this IDistributedApplicationBuilder builder, [ResourceName] string name)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrEmpty(name);
        if (builder.ExecutionContext.IsPublishMode)
        {
            throw new NotSupportedException(
                "AddQuorate runs local processes, which cannot be published. Deploy the cluster separately, and call "
                + $"AddConnectionString(\"{name}\") if ExecutionContext.IsPublishMode is true.");
        }

        var cluster = new QuorateResource(name);
        var monitor = new ClusterMonitor(cluster);
        builder.Services.AddHealthChecks().AddCheck($"{name}_quorum", monitor);
        builder.Services.AddKeyedSingleton(cluster, (_, _) => cluster.Data);
        builder.Eventing.Subscribe<BeforeStartEvent>((start, _) => ClusterStartup.PrepareAsync(cluster, start.Model));
        return builder.AddResource(cluster)
            .WithInitialState(Starting("Quorate"))
            .WithIconName("DatabaseMultiple")
            .WithHealthCheck($"{name}_quorum")
            .WithCommand(QuorateResource.KillLeaderCommand, "Kill the leader", monitor.KillLeaderAsync, new()
            {
                Description = "Kills the leader's process, as a crash would.",
                IconName = "Flash",
                IsHighlighted = true,
            })
            .WithCommand(QuorateResource.ResetCommand, "Reset", monitor.ResetAsync, new()
            {
                Description = "Deletes all data, and applies the seed again.",
                ConfirmationMessage = "Delete all data of this cluster?",
                IconName = "ArrowReset",
            })
            .OnInitializeResource((_, start, stop) =>
            {
                // The container disposes only of services that it has resolved.
                start.Services.GetRequiredKeyedService<ClusterDirectory>(cluster);
                return monitor.RunAsync(start, stop);
            })
            .WithMembers(1);
    }

    /// <summary>Raises the number of members, up to 7. Three members tolerate the failure of one.</summary>
    public static IResourceBuilder<QuorateResource> WithMembers(
        this IResourceBuilder<QuorateResource> builder, int count)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentOutOfRangeException.ThrowIfLessThan(count, builder.Resource.Members.Count);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(count, MaxMembers);
        while (builder.Resource.Members.Count < count) { AddMember(builder.ApplicationBuilder, builder.Resource); }
        return builder;
    }

    /// <summary>Configures every member, including those that <see cref="WithMembers"/> adds later.</summary>
    public static IResourceBuilder<QuorateResource> ConfigureMembers(
        this IResourceBuilder<QuorateResource> builder, Action<IResourceBuilder<QuorateMemberResource>> configure)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentNullException.ThrowIfNull(configure);
        builder.Resource.MemberConfiguration.Add(configure);
        foreach (QuorateMemberResource member in builder.Resource.Members)
        {
            configure(builder.ApplicationBuilder.CreateResourceBuilder(member));
        }

        return builder;
    }

    /// <summary>
    /// Sets the path of the <c>quorate</c> program or of <c>quorate.dll</c>, absolute or relative to the AppHost's
    /// project.
    /// </summary>
    public static IResourceBuilder<QuorateResource> WithExecutable(
        this IResourceBuilder<QuorateResource> builder, string path)
    {
        string program = FullPath(builder, path);

        // A missing assembly remains the command, so that the member fails to start and the error names it.
        bool isAssembly = program.EndsWith(".dll", StringComparison.OrdinalIgnoreCase) && File.Exists(program);
        return builder.ConfigureMembers(member =>
            member.WithCommand(isAssembly ? "dotnet" : program).Resource.Assembly = isAssembly ? program : null);
    }

    /// <summary>Keeps the data between runs. The number of members and their peer ports must stay the same.</summary>
    /// <param name="builder">The cluster.</param>
    /// <param name="path">The directory, absolute or relative to the AppHost's project.</param>
    /// <param name="peerPort">The peer port of the first member. The others use the ports after it.</param>
    public static IResourceBuilder<QuorateResource> WithDataDirectory(
        this IResourceBuilder<QuorateResource> builder, string path, int peerPort = 2390)
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(peerPort);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(peerPort, ushort.MaxValue - MaxMembers);
        string directory = FullPath(builder, path);
        builder.Resource.Data.Persistent = directory;
        return builder.ConfigureMembers(member =>
            member.WithEndpoint("peer", endpoint => endpoint.Port = peerPort + member.Resource.Index));
    }

    /// <summary>Applies a seed file before the cluster becomes healthy.</summary>
    /// <param name="builder">The cluster.</param>
    /// <param name="path">The file, absolute or relative to the AppHost's project.</param>
    public static IResourceBuilder<QuorateResource> WithSeed(
        this IResourceBuilder<QuorateResource> builder, string path)
    {
        string file = FullPath(builder, path);
        return builder.ConfigureMembers(member => member.WithEnvironment("QUORATE_SEED", file));
    }

    /// <summary>Adds a connection string for Redis clients, in the form <c>HOST:PORT,...</c>.</summary>
    public static IResourceBuilder<QuorateProtocolResource> AddRedis(
        this IResourceBuilder<QuorateResource> builder, [ResourceName] string name) =>
        AddProtocol(builder, name, "redis");

    /// <summary>Adds a connection string for Kafka clients, in the form <c>HOST:PORT,...</c>.</summary>
    public static IResourceBuilder<QuorateProtocolResource> AddKafka(
        this IResourceBuilder<QuorateResource> builder, [ResourceName] string name) =>
        AddProtocol(builder, name, "kafka");

    /// <summary>Adds a connection string for the schema registry, in the form <c>http://HOST:PORT,...</c>.</summary>
    public static IResourceBuilder<QuorateProtocolResource> AddSchemaRegistry(
        this IResourceBuilder<QuorateResource> builder, [ResourceName] string name) =>
        AddProtocol(builder, name, "registry");

    /// <summary>Adds a connection string for S3 clients, in the form <c>http://HOST:PORT,...</c>.</summary>
    public static IResourceBuilder<QuorateProtocolResource> AddS3(
        this IResourceBuilder<QuorateResource> builder, [ResourceName] string name) =>
        AddProtocol(builder, name, "s3");

    /// <summary>Adds a connection string for DynamoDB clients, in the form <c>http://HOST:PORT,...</c>.</summary>
    public static IResourceBuilder<QuorateProtocolResource> AddDynamoDb(
        this IResourceBuilder<QuorateResource> builder, [ResourceName] string name) =>
        AddProtocol(builder, name, "dynamodb");

    /// <summary>
    /// Adds a connection string for RabbitMQ clients, in the form <c>amqp://HOST:PORT</c>. They accept only one URI, so
    /// it names the first member. The connection property <c>Hosts</c> lists all members as <c>HOST:PORT,...</c>.
    /// </summary>
    public static IResourceBuilder<QuorateProtocolResource> AddAmqp(
        this IResourceBuilder<QuorateResource> builder, [ResourceName] string name) =>
        AddProtocol(builder, name, "amqp", uriScheme: "amqp");

    /// <summary>Adds a connection string for SQS clients, in the form <c>http://HOST:PORT,...</c>.</summary>
    public static IResourceBuilder<QuorateProtocolResource> AddSqs(
        this IResourceBuilder<QuorateResource> builder, [ResourceName] string name) =>
        AddProtocol(builder, name, "amqp");

    /// <summary>
    /// Adds a connection string for S3, SQS, SNS and DynamoDB together, in the form <c>http://HOST:PORT</c>. It names
    /// the first member, so that it fits <c>AWS_ENDPOINT_URL</c>. The connection property <c>Hosts</c> lists all.
    /// </summary>
    public static IResourceBuilder<QuorateProtocolResource> AddAws(
        this IResourceBuilder<QuorateResource> builder, [ResourceName] string name) =>
        AddProtocol(builder, name, "aws", uriScheme: "http");

    private static IResourceBuilder<QuorateProtocolResource> AddProtocol(
        IResourceBuilder<QuorateResource> builder, string name, string protocol, string? uriScheme = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrEmpty(name);
        var resource = new QuorateProtocolResource(name, builder.Resource, protocol, uriScheme);
        return builder.ApplicationBuilder.AddResource(resource).WithInitialState(Starting("Quorate protocol"));
    }

    private static void AddMember(IDistributedApplicationBuilder application, QuorateResource cluster)
    {
        var resource = new QuorateMemberResource(cluster, cluster.Members.Count, application.AppHostDirectory);
        cluster.Members = [.. cluster.Members, resource];
        IResourceBuilder<QuorateMemberResource> member = application.AddResource(resource);
        foreach (string name in Endpoints)
        {
            member.WithEndpoint(name: name, scheme: name is "redis" or "kafka" ? "tcp" : "http", isProxied: false)
                .WithEndpoint(name, static endpoint => endpoint.TargetHost = "127.0.0.1")
                .WithUrlForEndpoint(name, static url => url.DisplayLocation = UrlDisplayLocation.DetailsOnly);
        }

        member.WithParentRelationship(cluster)
            .WithArgs(context => Array.ForEach(resource.Arguments(), context.Args.Add))
            .WithHttpHealthCheck("/readyz", endpointName: "etcd")
            .WithUrls(context => context.Urls.Add(new() { Url = resource.ConsoleUrl, DisplayText = "Console" }))
            .WithOtlpExporter()
            .WithEnvironment("OTEL_SERVICE_NAME", cluster.Name) // A member also exports the spans of its peers.
            .WithEnvironment("QUORATE_LOG_OUTPUTS", "stdout") // Aspire shows all of stderr as errors.
            .WithEnvironment("QUORATE_WAL_SEGMENT_BYTES", "16777216") // All members share one disk.
            .WithEnvironment("QUORATE_HOST_WHITELIST", "localhost,127.0.0.1") // Other web sites must not reach it.
            .WithEnvironment("QUORATE_CORS", "http://localhost:*,http://127.0.0.1:*");
        cluster.MemberConfiguration.ForEach(configure => configure(member));
    }

    private static string FullPath(IResourceBuilder<QuorateResource> builder, string path)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrEmpty(path);
        return Path.GetFullPath(path, builder.ApplicationBuilder.AppHostDirectory);
    }

    private static CustomResourceSnapshot Starting(string type) =>
        new() { ResourceType = type, State = KnownResourceStates.Starting, Properties = [] };
}
