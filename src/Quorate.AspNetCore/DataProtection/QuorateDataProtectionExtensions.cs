using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace Quorate.AspNetCore;

/// <summary>Extension methods that store the Data Protection key ring in a cluster.</summary>
public static class QuorateDataProtectionExtensions
{
    /// <summary>
    /// Stores the key ring in the cluster, so that all instances can read the cookies and tokens that any instance
    /// protects, even after a restart.
    /// </summary>
    /// <remarks>
    /// All instances need the same <c>SetApplicationName</c>. Keys are stored unencrypted unless you call a
    /// <c>ProtectKeysWith...</c> method, so anyone who can read the cluster can read them. While the cluster is
    /// unreachable, an instance uses the keys that it has already read. An instance that has read none cannot protect
    /// data.
    /// </remarks>
    /// <param name="builder">The application's Data Protection builder.</param>
    /// <param name="client">The name given to <c>AddQuorate</c>.</param>
    public static IDataProtectionBuilder PersistKeysToQuorate(this IDataProtectionBuilder builder, string? client = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        builder.Services.AddSingleton<IConfigureOptions<KeyManagementOptions>>(services => new ConfigureOptions<KeyManagementOptions>(
            options => options.XmlRepository = new QuorateXmlRepository(services.GetRequiredKeyedService<AppSpace>(client))));
        return builder;
    }
}
