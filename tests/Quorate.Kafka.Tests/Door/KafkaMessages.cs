using System.Reflection;
using Quorate.Core;
using Quorate.Fixtures;
using Quorate.Kafka.Door;
using Quorate.Kafka.Door.Wire;
using Xunit;

namespace Quorate.Kafka.Tests.Door;

/// <summary>Sends described messages, and makes random ones.</summary>
internal static class KafkaMessages
{
    private static readonly string[] Strings = ["t", "t", "t", "g", "", "consumer", "retention.ms", "1", "ü/€", "*"];
    private static readonly long[] Numbers = [0, 0, 0, 0, 1, 1, 2, 3, 4, -1, -1, -2, -3, 10_000];

    /// <summary>The request and response types of each API.</summary>
    public static IEnumerable<(KafkaApi Api, Type Request, Type Response)> All =>
        from type in typeof(KafkaApi).Assembly.GetTypes()
        where !type.IsAbstract
        from contract in type.GetInterfaces()
        where contract.IsGenericType && contract.GetGenericTypeDefinition() == typeof(IRequest<>)
        let key = (short)contract.GetProperty("ApiKey")!.GetValue(Activator.CreateInstance(type))!
        orderby key
        select (KafkaApi.Find(key)!, type, contract.GenericTypeArguments[0]);

    /// <summary>Sends a request that must be answered, by default in its newest version.</summary>
    public static async Task<T> ExchangeAsync<T>(this KafkaWire wire, IRequest<T> request, short? version = null)
        where T : class, IMessage, new()
    {
        KafkaApi api = KafkaApi.Find(request.ApiKey)!;
        short used = version ?? api.Most;
        WireReader? answer = await wire.CallAsync(api.Key, used, to => to.Message(request, used), used >= api.Flexible);
        Assert.NotNull(answer);
        T response = answer.Message<T>(used);
        Assert.Equal(0, answer.Remaining);
        return response;
    }

    public static byte[] Encode(IMessage message, KafkaApi api, short version)
    {
        var writer = new WireWriter { IsFlexible = version >= api.Flexible };
        writer.Message(message, version);
        return writer.Bytes.ToArray();
    }

    public static IMessage Decode(Type type, WireReader reader, short version) =>
        (IMessage)typeof(WireReader).GetMethod(nameof(WireReader.Message))!.MakeGenericMethod(type)
            .Invoke(reader, BindingFlags.DoNotWrapExceptions, null, [version], null)!;

    /// <summary>Fills every field, mostly with values that mean something to a door with the topic "t".</summary>
    public static IMessage Random(Type type, Prng random, Guid topicId, bool allowsNulls = true)
    {
        var message = (IMessage)Activator.CreateInstance(type)!;
        foreach (FieldInfo field in type.GetFields(BindingFlags.Public | BindingFlags.Instance))
        {
            bool isNull = allowsNulls && random.Chance(1, 3)
                && new NullabilityInfoContext().Create(field).WriteState == NullabilityState.Nullable;
            field.SetValue(message, isNull ? null : Value(field.FieldType));
        }

        return message;

        object Value(Type of)
        {
            if (of.IsAssignableTo(typeof(IMessage))) { return Random(of, random, topicId, allowsNulls); }
            if (of == typeof(Guid)) { return random.Chance(2, 3) ? topicId : Guid.Empty; }
            if (of == typeof(byte[])) { return new byte[random.Below(40)]; }
            if (of == typeof(ReadOnlyMemory<byte>)) { return new ReadOnlyMemory<byte>(StreamsHarness.Batch("a")); }
            if (!of.IsGenericType) { return Scalar(of, random); }
            var items = Array.CreateInstance(of.GenericTypeArguments[0], random.Below(3));
            for (int i = 0; i < items.Length; i++) { items.SetValue(Value(of.GenericTypeArguments[0]), i); }
            return items;
        }
    }

    private static object Scalar(Type type, Prng random)
    {
        long number = random.Chance(9, 10) ? Numbers[random.Below(Numbers.Length)]
            : random.Chance(1, 2) ? long.MaxValue : long.MinValue;
        return type.IsEnum ? Enum.ToObject(type, random.Below(8)) : Type.GetTypeCode(type) switch
        {
            TypeCode.String => Strings[random.Below(Strings.Length)],
            TypeCode.Boolean => random.Chance(1, 2),
            TypeCode.SByte => sbyte.CreateSaturating(number),
            TypeCode.Int16 => short.CreateSaturating(number),
            TypeCode.UInt16 => ushort.CreateSaturating(number),
            TypeCode.Int32 => int.CreateSaturating(number),
            TypeCode.Double => (double)number,
            _ => number,
        };
    }
}
