using System.Reflection;
using Quorate.Fixtures;

namespace Quorate.Cli.Tests.Kinds.Ageing;

/// <summary>The ages at which the test stops the skipping and looks at the cluster.</summary>
internal enum Age
{
    TenMinutes,
    Day,
    EightDays,
    Month,
}

/// <summary>
/// Marks a static method that uses a keyspace as the manual shows. It takes a <see cref="RecipeClient"/>, and yields
/// each <see cref="Age"/> that it waits for. The keyspace may be full after the first wait, and until the last age.
/// </summary>
/// <param name="keyspaces">A kind, which stands for all its shapes, or the name of one shape.</param>
/// <param name="sections">The sections of docs/ that it follows.</param>
[AttributeUsage(AttributeTargets.Method, AllowMultiple = true)]
internal sealed class RecipeAttribute(string keyspaces, params string[] sections) : Attribute
{
    public string Keyspaces => keyspaces;

    public string[] Sections => sections;
}

/// <summary>One run of a method with a <see cref="RecipeAttribute"/>, in one keyspace.</summary>
internal sealed class Recipe(MethodInfo method, RecipeClient client)
{
    private readonly IAsyncEnumerator<Age> _steps =
        ((IAsyncEnumerable<Age>)method.Invoke(null, [client])!).GetAsyncEnumerator();

    public static (MethodInfo Method, RecipeAttribute Use)[] All { get; } =
    [
        .. from type in typeof(Recipe).Assembly.GetTypes()
           from one in type.GetMethods(BindingFlags.Public | BindingFlags.Static)
           from use in one.GetCustomAttributes<RecipeAttribute>()
           select (one, use),
    ];

    /// <summary>The age that it waits for; null before its start and after its end.</summary>
    public Age? Awaited { get; private set; }

    /// <summary>Makes a run of each recipe for each of its shapes.</summary>
    public static Recipe[] For(ShapeCluster cluster) =>
    [
        .. from recipe in All
           from shape in ShapeCluster.Shapes
           where recipe.Use.Keyspaces == shape.Name || recipe.Use.Keyspaces == shape.Kind.Name
           select new Recipe(recipe.Method, new(cluster, shape)),
    ];

    /// <summary>Runs until the next wait. It returns a failure, so that the test can show all of them.</summary>
    public async Task<string?> ContinueAsync()
    {
        try
        {
            using KindConnection connection = client.Connection = client.Connect();
            Awaited = await _steps.MoveNextAsync() ? _steps.Current : null;
            return null;
        }
        catch (Exception failure)
        {
            return $"{method.Name} in {client.Keyspace}, at the age {Awaited?.ToString() ?? "0"}: {failure}";
        }
    }
}
