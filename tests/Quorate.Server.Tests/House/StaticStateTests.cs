using System.Collections;
using System.Collections.Immutable;
using System.Reflection;
using System.Runtime.Loader;
using Xunit;

namespace Quorate.Server.Tests.House;

/// <summary>
/// Loops apply different shards at the same time, and the simulator cannot see data races. So deterministic code keeps
/// no mutable state in static fields.
/// </summary>
/// <remarks>
/// An array that has content once its type is initialized counts as a constant table, and a blank one as a buffer. The
/// assemblies are therefore loaded again, where no other test has used them.
/// </remarks>
public sealed class StaticStateTests
{
    private const BindingFlags Declared = BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    // The mutable fields that static fields reach, and why threads can share them.
    private static readonly string[] Reviewed =
    [
        // Only a type's initializer writes these. ACL SETUSER changes a copy of a user.
        "AccessUser.IsOn", "AccessUser.IsUnlimited", "AccessUser.NeedsNoPassword", "AccessUser._passwords",
        "AccessUser._payload", "AccessUser._selectors", "CommandAccess.Rights", "CommandSpec.Group",
        "CommandSpec.Index", "CommandSpec.Level", "CommandSpec.ScriptHandler", "CommandSpec.Spread",
        "CommandSpec.Subcommands", "CommandSpec.Traits", "CommandTable.Lookup", "Lexer.Keywords",

        // Only ClusterRules sets it, on two users that it has just created.
        "AccessUser.Twin",

        // These are constants that consist of zeros.
        "AttributeValue.Bytes", "KvPermission.RangeEnd", "LuaTable.Missing", "LuaTable.NoNodes",

        // Each is one word that is computed on first use. Threads that race store equal values.
        "AccessUser._rights", "AttributeValue._elements", "AttributeValue._map", "AttributeValue._size",
        "AccessUser._writes", "Item._attributes", "LuaString._hash",

        // It may lose a hit, and only the simulator reads it.
        "CodeProbe.Hits",
    ];

    [Fact]
    public void Deterministic_code_has_no_mutable_static_state_but_the_reviewed()
    {
        var context = new FreshAssemblies();
        string[] found = MutableFields(DeterminismTests.Deterministic
            .SelectMany(row => context.LoadFromAssemblyName(new(row.Data)).GetTypes()));

        Assert.Empty(found.Except(Reviewed));
        Assert.Empty(Reviewed.Except(found));
    }

    [Fact]
    public void The_search_finds_each_sort_of_mutable_state()
    {
        Assert.Equal(
            ["Counter._count", "Samples.Buffer", "Samples.Cache", "Samples.Total", "Spare`1.Items"],
            MutableFields([typeof(Samples), typeof(Spare<>)]));
    }

    private static string[] MutableFields(IEnumerable<Type> types)
    {
        var found = new SortedSet<string>(StringComparer.Ordinal);
        var seen = new HashSet<object>(ReferenceEqualityComparer.Instance);

        // The compiler's own static fields hold delegates and literals.
        foreach (Type type in types.Where(static type => !type.FullName!.Contains('<', StringComparison.Ordinal)))
        {
            foreach (FieldInfo field in type.GetFields(Declared | BindingFlags.Static).Where(one => !one.IsLiteral))
            {
                if (!field.IsInitOnly || type.ContainsGenericParameters) { found.Add(NameOf(field)); }
                else { Visit(field, field.GetValue(null)); }
            }
        }

        return [.. found];

        void Visit(FieldInfo holder, object? value)
        {
            if (value is null || IsConstant(value.GetType()) || !seen.Add(value)) { return; }
            Type type = value.GetType();
            if (value is Delegate function) { Visit(holder, function.Target); }
            else if (value is Array array && IsBlank(array)) { found.Add(NameOf(holder)); }
            else if (value is Array || (!type.IsValueType && value is IEnumerable && IsImmutableCollection(type)))
            {
                foreach (object? item in (IEnumerable)value) { Visit(holder, item); }
            }
            else if (type.IsValueType || IsOurs(type))
            {
                foreach (FieldInfo field in InstanceFields(type))
                {
                    // A struct in a read-only place cannot change, and captured variables are never marked read-only.
                    if (!field.IsInitOnly && !type.IsValueType && !IsCaptured(field)) { found.Add(NameOf(field)); }
                    Visit(IsOurs(type) ? field : holder, field.GetValue(value));
                }
            }
            else { found.Add(NameOf(holder)); }
        }
    }

    private static bool IsConstant(Type type) =>
        type.IsPrimitive || type.IsEnum || type == typeof(string) || type == typeof(object) || type == typeof(Version)
        || type.Namespace == "System.Numerics" || type.Name == "ComparisonComparer`1"
        || type.IsAssignableTo(typeof(System.Buffers.SearchValues<byte>))
        || type.IsAssignableTo(typeof(System.Buffers.SearchValues<char>));

    private static bool IsImmutableCollection(Type type) =>
        type.Namespace is "System.Collections.Immutable" or "System.Collections.Frozen" && type.Name != "Builder";

    private static bool IsOurs(Type type) => type.Assembly.FullName!.StartsWith("Quorate.", StringComparison.Ordinal);

    private static bool IsCaptured(FieldInfo field) =>
        field.Name.EndsWith(">P", StringComparison.Ordinal) || field.DeclaringType!.Name.StartsWith('<');

    private static bool IsBlank(Array array) =>
        array.Length > 0
        && StructuralComparisons.StructuralEqualityComparer.Equals(
            array, Array.CreateInstanceFromArrayType(array.GetType(), array.Length));

    private static IEnumerable<FieldInfo> InstanceFields(Type? type) =>
        type is null ? [] : type.GetFields(Declared | BindingFlags.Instance).Concat(InstanceFields(type.BaseType));

    // A property's field is called <Name>k__BackingField.
    private static string NameOf(FieldInfo field) =>
        $"{field.DeclaringType!.Name}.{field.Name.TrimStart('<').Split('>')[0]}";

    private sealed class FreshAssemblies : AssemblyLoadContext
    {
        protected override Assembly? Load(AssemblyName name) =>
            name.Name!.StartsWith("Quorate.", StringComparison.Ordinal)
                ? LoadFromAssemblyPath(Path.Combine(AppContext.BaseDirectory, name.Name + ".dll"))
                : null;
    }

    private static class Samples
    {
        public static byte[] Buffer { get; } = new byte[8];

        public static Dictionary<int, int> Cache { get; } = [];

        public static ImmutableArray<Counter> Counters { get; } = [new()];

        public static int[] Table { get; } = [1, 2];

        public static long Total { get; set; }
    }

    private static class Spare<T>
    {
        public static Stack<T> Items { get; } = [];
    }

    private sealed class Counter
    {
        private int _count;

        public int Next() => ++_count;
    }
}
