using Xunit;

namespace Quorate.Redis.Tests.Lua;

/// <summary>cjson.</summary>
public sealed class JsonTests
{
    [Fact]
    public void Cjson_answers_as_in_redis() => Snippets.Check("""
        return cjson.encode({1,2,3})
          => '[1,2,3]'
        return cjson.encode({a=1})
          => '{"a":1}'
        return cjson.encode({})
          => '{}'
        return cjson.encode({[1]=1,[3]=3})
          => '[1,null,3]'
        return cjson.encode({[1]=1,[100]=3})
          => error ERR user_script:1: Cannot serialise table: excessively sparse array | @user_script:1
        return cjson.encode({[1]=1,[11]=3})
          => error ERR user_script:1: Cannot serialise table: excessively sparse array | @user_script:1
        return cjson.encode({[1]=1,[10]=3})
          => '[1,null,null,null,null,null,null,null,null,3]'
        return cjson.encode({[1.5]=1})
          => '{"1.5":1}'
        return cjson.encode({[-1]=1})
          => '{"-1":1}'
        return cjson.encode({[0]=1})
          => '{"0":1}'
        return cjson.encode({[true]=1})
          => error ERR user_script:1: Cannot serialise boolean: table key must be a number or string | @user_script:1
        return cjson.encode(nil)
          => 'null'
        return cjson.encode()
          => error ERR user_script:1: bad argument #1 to 'encode' (expected 1 argument) | @user_script:1
        return cjson.encode(1,2)
          => error ERR user_script:1: bad argument #1 to 'encode' (expected 1 argument) | @user_script:1
        return cjson.encode(print==nil)
          => error ERR user_script:1: Script attempted to access nonexistent global variable 'print' | @user_script:1
        return cjson.encode(function() end)
          => error ERR user_script:1: Cannot serialise function: type not supported | @user_script:1
        return cjson.encode({f=function() end})
          => error ERR user_script:1: Cannot serialise function: type not supported | @user_script:1
        return cjson.encode('a/b"c\\d\n\t\r\b\f\1\127')
          => '"a\/b\"c\\d\n\t\r\b\f\u0001\u007f"'
        return cjson.encode(0/0)
          => error ERR user_script:1: Cannot serialise number: must not be NaN or Inf | @user_script:1
        return cjson.encode(1/0)
          => error ERR user_script:1: Cannot serialise number: must not be NaN or Inf | @user_script:1
        return cjson.encode({0.1,1e15,1/3,-0,2^53,1e100,123456789012345})
          => '[0.1,1e+15,0.33333333333333,-0,9.007199254741e+15,1e+100,1.2345678901234e+14]'
        return cjson.encode(cjson.null)
          => 'null'
        return cjson.encode({cjson.null,true,false})
          => '[null,true,false]'
        local t={} for i=1,1001 do t={t} end return cjson.encode(t)
          => error ERR user_script:1: Cannot serialise, excessive nesting (1001) | @user_script:1
        local t={} t[1]=t return cjson.encode(t)
          => error ERR user_script:1: Cannot serialise, excessive nesting (1001) | @user_script:1
        local t={} for i=1,999 do t={t} end return #cjson.encode(t)
          => :2000
        return cjson.decode('[1,2,3]')
          => [:1, :2, :3]
        return cjson.decode('{"a":[1,{"b":null}]}').a[2].b==cjson.null
          => :1
        return cjson.decode('"\\ud83d"')
          => error ERR user_script:1: Expected value but found invalid unicode escape code at character 2 | @user_script:1
        return cjson.decode('"\\x"')
          => error ERR user_script:1: Expected value but found invalid escape code at character 2 | @user_script:1
        return cjson.decode('"\\u12g4"')
          => error ERR user_script:1: Expected value but found invalid unicode escape code at character 2 | @user_script:1
        return cjson.decode('')
          => error ERR user_script:1: Expected value but found T_END at character 1 | @user_script:1
        return cjson.decode(' ')
          => error ERR user_script:1: Expected value but found T_END at character 2 | @user_script:1
        return cjson.decode('[1,2')
          => error ERR user_script:1: Expected comma or array end but found T_END at character 5 | @user_script:1
        return cjson.decode('[1,]')
          => error ERR user_script:1: Expected value but found T_ARR_END at character 4 | @user_script:1
        return cjson.decode('{"a"}')
          => error ERR user_script:1: Expected colon but found T_OBJ_END at character 5 | @user_script:1
        return cjson.decode('{"a":}')
          => error ERR user_script:1: Expected value but found T_OBJ_END at character 6 | @user_script:1
        return cjson.decode('{a:1}')
          => error ERR user_script:1: Expected object key string but found invalid token at character 2 | @user_script:1
        return cjson.decode('{"a":1,}')
          => error ERR user_script:1: Expected object key string but found T_OBJ_END at character 8 | @user_script:1
        return cjson.decode('{"a":1 "b"}')
          => error ERR user_script:1: Expected comma or object end but found T_STRING at character 8 | @user_script:1
        return cjson.decode('[1 2]')
          => error ERR user_script:1: Expected comma or array end but found T_NUMBER at character 4 | @user_script:1
        return cjson.decode('1 2')
          => error ERR user_script:1: Expected the end but found T_NUMBER at character 3 | @user_script:1
        return cjson.decode('tru')
          => error ERR user_script:1: Expected value but found invalid token at character 1 | @user_script:1
        return cjson.decode('nul')
          => error ERR user_script:1: Expected value but found invalid token at character 1 | @user_script:1
        return cjson.decode('"abc')
          => error ERR user_script:1: Expected value but found unexpected end of string at character 5 | @user_script:1
        return cjson.decode('@')
          => error ERR user_script:1: Expected value but found invalid token at character 1 | @user_script:1
        return cjson.decode('01')
          => :1
        return cjson.decode('-')
          => error ERR user_script:1: Expected value but found invalid number at character 1 | @user_script:1
        return cjson.decode('-i')
          => error ERR user_script:1: Expected value but found invalid number at character 1 | @user_script:1
        return cjson.decode('[-n]')
          => error ERR user_script:1: Expected value but found invalid number at character 2 | @user_script:1
        return cjson.decode('-01')
          => :-1
        return cjson.decode('1.')
          => :1
        return cjson.decode('.5')
          => error ERR user_script:1: Expected value but found invalid token at character 1 | @user_script:1
        return cjson.decode('+1')
          => :1
        return {tostring(cjson.decode('1e5')),tostring(cjson.decode('-1.5')),tostring(cjson.decode('0x10')),tostring(cjson.decode('inf')),tostring(cjson.decode('Infinity')),tostring(cjson.decode('-inf'))}
          => ['100000', '-1.5', '16', 'inf', 'inf', '-inf']
        return cjson.decode('nan')~=cjson.decode('nan')
          => :1
        return cjson.decode('NaN')~=1
          => :1
        return cjson.decode(5)
          => :5
        return cjson.decode()
          => error ERR user_script:1: bad argument #1 to 'decode' (expected 1 argument) | @user_script:1
        return cjson.decode({})
          => error ERR user_script:1: bad argument #1 to 'decode' (string expected, got table) | @user_script:1
        return cjson.decode('1',2)
          => error ERR user_script:1: bad argument #1 to 'decode' (expected 1 argument) | @user_script:1
        return cjson.decode(string.rep('[',1001)..string.rep(']',1001))
          => error ERR user_script:1: Found too many nested data structures (1001) at character 1001 | @user_script:1
        return #cjson.decode(string.rep('[',1000)..string.rep(']',1000))
          => :1
        return cjson.decode(string.rep('{"a":',1001)..'1')
          => error ERR user_script:1: Found too many nested data structures (1001) at character 5001 | @user_script:1
        return cjson.decode('{"a":1,"a":2}').a
          => :2
        return cjson.decode('[]')[1]==nil
          => :1
        return cjson.encode(cjson.decode('{"a":{},"b":[]}'))=='{}'
          => nil
        return cjson.encode(cjson.decode('[1.0,2.50,"x",null,true]'))
          => '[1,2.5,"x",null,true]'
        return {cjson.encode_sparse_array()}
          => [nil, :2, :10]
        return {cjson.encode_sparse_array(true,2,3),cjson.encode({[100]=1}),cjson.encode_sparse_array(false,2,10)}
          => [:1, '{"100":1}', nil, :2, :10]
        return {cjson.encode_max_depth(),cjson.decode_max_depth(),cjson.encode_number_precision(),cjson.encode_keep_buffer(),cjson.encode_invalid_numbers(),cjson.decode_invalid_numbers()}
          => [:1000, :1000, :14, :1, nil, :1]
        return cjson.encode_max_depth(0)
          => error ERR user_script:1: bad argument #1 to 'encode_max_depth' (expected integer between 1 and 2147483647) | @user_script:1
        return cjson.encode_number_precision(15)
          => error ERR user_script:1: bad argument #1 to 'encode_number_precision' (expected integer between 1 and 14) | @user_script:1
        return cjson.encode_number_precision(0)
          => error ERR user_script:1: bad argument #1 to 'encode_number_precision' (expected integer between 1 and 14) | @user_script:1
        return cjson.encode_max_depth('x')
          => error ERR user_script:1: bad argument #1 to 'encode_max_depth' (number expected, got string) | @user_script:1
        return cjson.encode_invalid_numbers('x')
          => error ERR user_script:1: bad argument #1 to 'encode_invalid_numbers' (invalid option 'x') | @user_script:1
        return {cjson.encode_invalid_numbers('null'),cjson.encode({0/0,1/0}),cjson.encode_invalid_numbers(false)}
          => ['null', '[null,null]', nil]
        return {cjson.encode_invalid_numbers(true),cjson.encode({0/0,1/0,-1/0}),cjson.encode_invalid_numbers(false)}
          => [:1, '[nan,inf,-inf]', nil]
        local c=cjson.new() c.encode_number_precision(3) return {c.encode(1/3),cjson.encode(1/3)}
          => ['0.333', '0.33333333333333']
        return {cjson._NAME,cjson._VERSION,cmsgpack._NAME,cmsgpack._VERSION,cmsgpack._COPYRIGHT,cmsgpack._DESCRIPTION}
          => ['cjson', '2.1.0', 'cmsgpack', 'lua-cmsgpack 0.4.0', 'Copyright (C) 2012, Salvatore Sanfilippo', 'MessagePack C implementation for Lua']
        return cjson.decode('"\\u0000"')=='\0'
          => :1
        return cjson.decode('\0')
          => error ERR user_script:1: Expected value but found T_END at character 1 | @user_script:1
        return cjson.decode(' \t\n\r[ 1 , 2 ] ')
          => [:1, :2]
        return cjson.decode('[1]]')
          => error ERR user_script:1: Expected the end but found T_ARR_END at character 4 | @user_script:1
        return cjson.decode('{"a":1}}')
          => error ERR user_script:1: Expected the end but found T_OBJ_END at character 8 | @user_script:1
        return cjson.decode(':')
          => error ERR user_script:1: Expected value but found T_COLON at character 1 | @user_script:1
        return cjson.decode('[,]')
          => error ERR user_script:1: Expected value but found T_COMMA at character 2 | @user_script:1
        return cjson.decode('{,}')
          => error ERR user_script:1: Expected object key string but found T_COMMA at character 2 | @user_script:1
        return cjson.decode('{"a",1}')
          => error ERR user_script:1: Expected colon but found T_COMMA at character 5 | @user_script:1
        return cjson.decode('truefalse')
          => error ERR user_script:1: Expected the end but found T_BOOLEAN at character 5 | @user_script:1
        return cjson.decode('1e400')==1/0
          => :1
        return cjson.decode('"\\ud83dx"')
          => error ERR user_script:1: Expected value but found invalid unicode escape code at character 2 | @user_script:1
        return cjson.decode('"\\ude00"')
          => error ERR user_script:1: Expected value but found invalid unicode escape code at character 2 | @user_script:1
        return cjson.encode({a={}})
          => '{"a":{}}'
        """);
}
